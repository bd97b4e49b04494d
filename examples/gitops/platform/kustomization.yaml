apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- namespaces.yaml
- cluster.yaml
- tenants.yaml
components:
- ../references
# Never commit these two files unencrypted.
secretGenerator:
- name: bucket
  namespace: kafka
  envs: [bucket.env]
- name: backup-key
  namespace: kafka
  files: [key=backup.key]
