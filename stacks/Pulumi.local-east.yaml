# yaml-language-server: $schema=../schema/generated/stack.schema.json
# The region east of local-regions.yaml, in the current context of your kubeconfig. See docs/quickstart/multi-region.md.
config:
  # Otherwise the default Kubernetes provider deletes and recreates the nodes' config to change it.
  kubernetes:enableConfigMapMutable: true
  kubernetes:enableSecretMutable: true
  quorumkit:spec: local-regions.yaml
  quorumkit:cluster:
    regions:
      here: east
    target:
      kubernetes:
        namespace: east
