# yaml-language-server: $schema=../schema/generated/stack.schema.json
# The region east of local-regions.yaml, in the current context of your kubeconfig. See docs/quickstart/multi-region.md.
config:
  quorumkit:spec: local-regions.yaml
  quorumkit:cluster:
    regions:
      here: east
    target:
      kubernetes:
        namespace: east
