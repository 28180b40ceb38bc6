# yaml-language-server: $schema=../schema/generated/stack.schema.json
# The region eu-west of prod.yaml. It uses the current context of your kubeconfig: name yours under
# target.kubernetes.context before anybody else runs it. Before the first update it needs regions.secret; a preview says how.
config:
  quorumkit:spec: prod.yaml
  quorumkit:cluster:
    regions:
      here: eu-west
