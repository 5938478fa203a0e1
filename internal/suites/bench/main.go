// Command bench wraps the provider in the benchmarks with a CLI. It runs $BENCH_PROVIDER, and
// then appends a line to the file $BENCH_USAGE with the provider's CPU time in nanoseconds and its
// peak memory in bytes. Only a parent process can separate these from the CLI's own. README.md
// explains the benchmarks.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	provider := exec.CommandContext(context.Background(), os.Getenv("BENCH_PROVIDER")) //nolint:gosec // Built by the benchmark.
	provider.Stdin, provider.Stdout, provider.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := provider.Run(); err != nil {
		return err
	}
	ended := provider.ProcessState
	file, err := os.OpenFile(os.Getenv("BENCH_USAGE"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600) //nolint:gosec // In the benchmark's folder.
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, (ended.UserTime() + ended.SystemTime()).Nanoseconds(), peakMemory(ended))
	return errors.Join(err, file.Close())
}
