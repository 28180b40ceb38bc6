# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Grape on a local Kubernetes cluster (kind, k3d, minikube): three members. It uses the current context of your kubeconfig
# unless you set target.kubernetes.context.
config:
  # Otherwise the default Kubernetes provider deletes and recreates the nodes' config to change it.
  kubernetes:enableConfigMapMutable: true
  kubernetes:enableSecretMutable: true
  quorumkit:cluster:
    name: grape
    system: grape
    members: 3
    consensus:
      # The members may share a disk, so elections wait longer than on a LAN.
      election_timeout: 2s
      heartbeat_interval: 200ms
    resources:
      requests: { cpu: 100m, memory: 512Mi, storage: 10Gi }
      limits: { memory: 2Gi }
    storage:
      max_size: 8GB
    # Backups of several members on Kubernetes need a bucket; see docs/backups.md.
    target:
      kind: kubernetes
