// Command sync applies manifests with Argo CD's sync engine and waits until they are healthy.
//
//	sync KUBECONFIG manifests/argo-cd.yaml PREVIOUS CURRENT
//
// PREVIOUS and CURRENT are the manifests of two commits. Objects only in PREVIOUS are pruned.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/argoproj/argo-cd/v3/pkg/apis/application/v1alpha1"
	"github.com/argoproj/argo-cd/v3/util/lua"
	"github.com/argoproj/gitops-engine/pkg/health"
	"github.com/argoproj/gitops-engine/pkg/sync"
	"github.com/argoproj/gitops-engine/pkg/sync/common"
	"github.com/argoproj/gitops-engine/pkg/utils/kube"
	"github.com/argoproj/gitops-engine/pkg/utils/tracing"
	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

const timeout = 3 * time.Minute

var kubectl = &kube.KubectlCmd{Log: logr.Discard(), Tracer: tracing.NopTracer{}}

type application struct {
	config            *rest.Config
	checks            lua.ResourceHealthOverrides
	previous, current []*unstructured.Unstructured
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: sync KUBECONFIG HEALTH_CHECKS PREVIOUS CURRENT")
	}
	app := application{
		config:   must(clientcmd.RESTConfigFromKubeConfig(must(os.ReadFile(os.Args[1])))),
		checks:   must(healthChecks(must(os.ReadFile(os.Args[2])))),
		previous: must(kube.SplitYAML(must(os.ReadFile(os.Args[3])))),
		current:  must(kube.SplitYAML(must(os.ReadFile(os.Args[4])))),
	}
	check(app.sync())
	// A sync does not wait for its last wave.
	check(poll(app.isHealthy))
}

func healthChecks(patch []byte) (lua.ResourceHealthOverrides, error) {
	var configMap struct {
		Data map[string]string `json:"data"`
	}
	err := yaml.Unmarshal(patch, &configMap)
	checks := lua.ResourceHealthOverrides{}
	for key, script := range configMap.Data {
		groupKind := strings.TrimPrefix(key, "resource.customizations.health.")
		checks[strings.Replace(groupKind, "_", "/", 1)] = v1alpha1.ResourceOverride{HealthLua: script}
	}
	return checks, err
}

// sync resumes one operation with fresh live objects until it ends, as Argo CD's controller does.
func (app application) sync() error {
	schema, _, err := kubectl.LoadOpenAPISchema(app.config)
	if err != nil {
		return err
	}
	phase, message, started := common.OperationRunning, "", metav1.Now()
	var results []common.ResourceSyncResult
	return poll(func(ctx context.Context) (bool, error) {
		operation, cleanup, err := sync.NewSyncContext(
			"", app.compare(ctx), app.config, app.config, kubectl, "", schema,
			sync.WithInitialState(phase, message, results, started),
			sync.WithHealthOverride(app.checks), sync.WithPrune(true), sync.WithLogr(kubectl.Log),
		)
		if err != nil {
			return false, err
		}
		defer cleanup()
		operation.Sync()
		phase, message, results = operation.GetState()
		log.Print(message)
		if phase.Completed() && !phase.Successful() {
			return false, fmt.Errorf("sync %s: %v", phase, results)
		}
		return phase.Completed(), nil
	})
}

// compare pairs manifests with live objects. An object without a manifest is to be pruned.
func (app application) compare(ctx context.Context) (pairs sync.ReconciliationResult) {
	kept := map[kube.ResourceKey]bool{}
	for _, target := range app.current {
		kept[kube.GetResourceKey(target)] = true
		pairs.Target = append(pairs.Target, target)
		pairs.Live = append(pairs.Live, app.live(ctx, target))
	}
	for _, old := range app.previous {
		if live := app.live(ctx, old); live != nil && !kept[kube.GetResourceKey(old)] {
			pairs.Target = append(pairs.Target, nil)
			pairs.Live = append(pairs.Live, live)
		}
	}
	return pairs
}

func (app application) isHealthy(ctx context.Context) (bool, error) {
	for _, target := range app.current {
		live := app.live(ctx, target)
		if live == nil {
			return false, errors.New(target.GetName() + " is missing")
		}
		state := must(health.GetResourceHealth(live, app.checks))
		if state != nil && state.Status != health.HealthStatusHealthy {
			log.Printf("%s is %s: %s", live.GetName(), state.Status, state.Message)
			return false, nil
		}
	}
	return true, nil
}

func (app application) live(
	ctx context.Context, target *unstructured.Unstructured,
) *unstructured.Unstructured {
	live, err := kubectl.GetResource(
		ctx, app.config, target.GroupVersionKind(), target.GetName(), target.GetNamespace(),
	)
	if apierrors.IsNotFound(err) {
		return nil
	}
	return must(live, err)
}

func poll(isDone wait.ConditionWithContextFunc) error {
	return wait.PollUntilContextTimeout(context.Background(), time.Second, timeout, true, isDone)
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
