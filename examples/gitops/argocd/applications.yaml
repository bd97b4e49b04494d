apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: platform}
spec:
  project: default
  source: {repoURL: 'https://git.example.com/kafka.git', targetRevision: main, path: platform}
  destination: {name: in-cluster, namespace: kafka}
  syncPolicy:
    # Without prune, removing a file deletes neither the cluster nor a namespace.
    automated: {selfHeal: true}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop}
spec:
  project: shop
  source: {repoURL: 'https://git.example.com/kafka.git', targetRevision: main, path: teams/shop}
  destination: {name: in-cluster, namespace: shop}
  syncPolicy:
    automated: {selfHeal: true, prune: true}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: billing}
spec:
  project: billing
  source: {repoURL: 'https://git.example.com/kafka.git', targetRevision: main, path: teams/billing}
  destination: {name: in-cluster, namespace: billing}
  syncPolicy:
    automated: {selfHeal: true, prune: true}
