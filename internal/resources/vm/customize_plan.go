package vm

import (
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"terraform-provider-proxmox/internal/engine/seedconfig"
)

func customizeAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Optional: true, Attributes: seedconfig.CustomizeAttributes(),
		MarkdownDescription: "Boots the VM once with this cloud-init user data before it becomes a template, for example to install the guest agent. " +
			"The image needs Linux and cloud-init, but neither the agent nor SSH. If cloud-init finishes without error, its state, the machine id " +
			"and the SSH host keys are removed. Otherwise the apply fails, and the VM keeps running until the next apply replaces it, so that you can look at its console. " +
			"Changing `user_data`, `interfaces` or `dns` forces replacement. See the [guide](../guides/templates.md#customize-a-template).",
	}
}
