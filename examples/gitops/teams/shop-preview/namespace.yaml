apiVersion: v1
kind: Namespace
metadata:
  name: shop-preview
  labels:
    example.com/kafka: preview
    pod-security.kubernetes.io/enforce: restricted
