// Command sync applies manifests with Flux's sync engine and waits until they are healthy.
//
//	sync KUBECONFIG manifests/flux.yaml PREVIOUS CURRENT
//
// PREVIOUS and CURRENT are the manifests of two commits. Objects only in PREVIOUS are pruned.
package main

import (
	"bytes"
	"context"
	"log"
	"os"
	"slices"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/cli-utils/pkg/kstatus/polling/engine"
	"github.com/fluxcd/cli-utils/pkg/object"
	kustomize "github.com/fluxcd/kustomize-controller/api/v1"
	"github.com/fluxcd/pkg/runtime/cel"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/utils"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const timeout = 3 * time.Minute

// main follows the order of kustomize-controller: apply, prune, wait.
func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: sync KUBECONFIG HEALTH_CHECKS PREVIOUS CURRENT")
	}
	config := must(clientcmd.RESTConfigFromKubeConfig(must(os.ReadFile(os.Args[1]))))
	api := must(client.New(config, client.Options{}))
	reader := must(cel.NewStatusReader(kustomization(os.Args[2]).Spec.HealthCheckExprs))
	poller := polling.NewStatusPoller(api, api.RESTMapper(), polling.Options{
		CustomStatusReaders: []engine.StatusReader{reader(api.RESTMapper())},
	})
	owner := ssa.Owner{Field: "kustomize-controller", Group: kustomize.GroupVersion.Group}
	manager := ssa.NewResourceManager(api, poller, owner)

	ctx, current := context.Background(), read(os.Args[4])
	kept := object.UnstructuredSetToObjMetadataSet(current)
	must(manager.ApplyAllStaged(ctx, current, ssa.DefaultApplyOptions()))

	stale := slices.DeleteFunc(read(os.Args[3]), func(old *unstructured.Unstructured) bool {
		return kept.Contains(object.UnstructuredToObjMetadata(old))
	})
	pruning := ssa.DefaultDeleteOptions()
	pruning.Exclusions = map[string]string{owner.Group + "/prune": kustomize.DisabledValue}
	must(manager.DeleteAll(ctx, stale, pruning))

	waiting := ssa.WaitOptions{Interval: time.Second, Timeout: timeout, FailFast: true}
	check(manager.WaitForSet(kept, waiting))
}

func kustomization(path string) (found kustomize.Kustomization) {
	for _, it := range read(path) {
		if it.GetKind() == kustomize.KustomizationKind {
			check(runtime.DefaultUnstructuredConverter.FromUnstructured(it.Object, &found))
		}
	}
	return found
}

func read(path string) []*unstructured.Unstructured {
	return must(utils.ReadObjects(bytes.NewReader(must(os.ReadFile(path)))))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
