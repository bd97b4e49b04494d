# Lets kustomize rewrite the names of generated Secrets and ConfigMaps in Barnabas resources.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations:
- names.yaml
