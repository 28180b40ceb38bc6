# yaml-language-server: $schema=../schema/generated/stack.schema.json
# The region us-east of prod.yaml. It uses the current context of your kubeconfig, so set
# target.kubernetes.context before you share this stack. Set regions.secret before the first update; a preview prints the command.
config:
  quorumkit:spec: prod.yaml
  quorumkit:cluster:
    regions:
      here: us-east
