// Command argo-cd says how Argo CD sees resources: it reads them as JSON, each with the script for
// its kind, and prints a line for each.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/argoproj/argo-cd/v3/util/lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// A question is a resource, and the script that knows how it is.
type question struct {
	Script   string
	Resource map[string]any
}

func main() {
	questions := json.NewDecoder(os.Stdin)
	for {
		var asked question
		err := questions.Decode(&asked)
		if errors.Is(err, io.EOF) {
			return
		}
		if err == nil {
			err = printHealth(asked)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

func printHealth(asked question) error {
	interpreter := lua.VM{}
	health, err := interpreter.ExecuteHealthLua(
		&unstructured.Unstructured{Object: asked.Resource}, asked.Script,
	)
	if err != nil {
		return err
	}
	fmt.Printf("%s: %s\n", health.Status, health.Message)
	return nil
}
