package pvelab

import "net/http"

// snippetSize is the size of each snippet. The lab neither reads nor runs one.
const snippetSize = 64

// AddSnippet puts a snippet such as "local:snippets/hook.sh" on all nodes, as scp would: the API cannot upload one.
// Its storage need not have the content type snippets, but lists it only then.
func (l *Lab) AddSnippet(volid string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	name, err := l.parseVolume(volid)
	if err != nil {
		return err
	}
	if name.content != "snippets" {
		return fail("%s is not in the snippets directory", volid)
	}
	for node := range l.nodes {
		l.storages[name.storageID].put(node, name, snippetSize)
	}
	return nil
}

func (a *admin) addSnippet(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Volume string `json:"volume"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil {
		err = a.lab.AddSnippet(body.Volume)
	}
	reply(w, body, err)
}
