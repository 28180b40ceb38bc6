# yaml-language-server: $schema=../schema/generated/stack.schema.json
# The region us-west of prod.yaml. On an existing cluster, it uses the current context of your kubeconfig, so set
# target.kubernetes.context before you share this stack. Set regions.secret before the first update; a preview prints the command.
# With platform: eks in prod.yaml, set neither.
config:
  # Otherwise the default Kubernetes provider deletes and recreates the nodes' config to change it.
  kubernetes:enableConfigMapMutable: true
  kubernetes:enableSecretMutable: true
  # Used only with platform: eks.
  aws:region: us-west-2
  quorumkit:spec: prod.yaml
  quorumkit:cluster:
    regions:
      here: us-west
