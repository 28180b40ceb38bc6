# yaml-language-server: $schema=../schema/generated/stack.schema.json
# MAIF on a local Kubernetes cluster (kind, k3d, minikube): three members and a cache node. It uses the current context of your
# kubeconfig unless you set target.kubernetes.context.
config:
  # Otherwise the default Kubernetes provider deletes and recreates the nodes' config to change it.
  kubernetes:enableConfigMapMutable: true
  kubernetes:enableSecretMutable: true
  quorumkit:cluster:
    name: maif
    system: maif
    members: 3
    gateways: 1
    consensus:
      # The members may share a disk, so elections wait longer than on a LAN.
      election_timeout: 2s
      heartbeat_interval: 200ms
    resources:
      requests: { cpu: 100m, memory: 256Mi, storage: 20Gi }
      limits: { cpu: "1", memory: 1Gi }
    storage:
      # The store contains only artifact names, and shares each member's volume with the blocks.
      max_size: 2GB
    artifacts:
      # Kubernetes evicts a gateway that writes more than resources.requests.storage.
      cache_size: 5Gi
    # To run pods from its images, add a pull key and a name that the Kubernetes nodes resolve; see docs/maif-kubernetes.md.
    # security:
    #   api_keys: [{ name: kubernetes, permissions: ["artifacts:pull"] }]
    #   tls: { names: [maif.internal] }
    # Backups of several members on Kubernetes need a bucket; see docs/backups.md.
    target:
      kind: kubernetes
