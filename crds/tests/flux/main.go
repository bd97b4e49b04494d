// Command flux says how Flux sees resources: it reads them as JSON, one after the other, and prints
// a line for each.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	helm "github.com/fluxcd/helm-controller/api/v2"
	kustomize "github.com/fluxcd/kustomize-controller/api/v1"
	source "github.com/fluxcd/source-controller/api/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
)

func main() {
	if err := printAll(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func printAll() error {
	own := runtime.NewScheme()
	add := runtime.NewSchemeBuilder(helm.AddToScheme, kustomize.AddToScheme, source.AddToScheme)
	if err := add.AddToScheme(own); err != nil {
		return err
	}
	strict := serializer.NewCodecFactory(own, serializer.EnableStrict).UniversalDeserializer()
	resources := json.NewDecoder(os.Stdin)
	for {
		var resource json.RawMessage
		err := resources.Decode(&resource)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		line, err := health(strict, resource)
		if err != nil {
			return err
		}
		fmt.Println(line)
	}
}

// health returns the health of a resource. One of Flux's own kinds has none before Flux runs: it is
// valid, or the answer is why Flux cannot read it.
func health(strict runtime.Decoder, text []byte) (string, error) {
	_, _, err := strict.Decode(text, nil, nil)
	if err == nil {
		return "valid", nil
	}
	if !runtime.IsNotRegisteredError(err) {
		return err.Error(), nil
	}
	var resource unstructured.Unstructured
	if err := resource.UnmarshalJSON(text); err != nil {
		return "", err
	}
	result, err := status.Compute(&resource)
	if err != nil {
		return "", err
	}
	return result.Status.String(), nil
}
