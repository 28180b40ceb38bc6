# yaml-language-server: $schema=../schema/generated/stack.schema.json
# OllamaMax on Kubernetes: three members, each with an Ollama sidecar and a volume for its models. Sized for a
# local cluster (kind, k3d, minikube). `pulumi up --stack ollamamax-kubernetes` uses the current context of your
# kubeconfig. Set target.kubernetes.context before you share this stack.
config:
  # Otherwise the default Kubernetes provider deletes and recreates the nodes' config to change it.
  kubernetes:enableConfigMapMutable: true
  kubernetes:enableSecretMutable: true
  quorumkit:cluster:
    name: ollamamax
    system: ollamamax
    members: 3
    consensus:
      # The members may share a disk, and they share CPUs with the models, so elections wait longer than on a LAN.
      election_timeout: 2s
      heartbeat_interval: 200ms
    resources:
      requests: { cpu: 100m, memory: 256Mi, storage: 10Gi }
      limits: { memory: 1Gi }
    storage:
      max_size: 8GB
    model_servers:
      requests: { cpu: 250m, memory: 512Mi, storage: 20Gi }
      limits: { cpu: "4", memory: 4Gi }
      # For GPUs, set gpus: { count: 1, runtime_class: nvidia }. If the GPU nodes are tainted, add tolerations under
      # target.kubernetes.scheduling.
    # Backups of several members on Kubernetes need a bucket; see docs/backups.md.
    target:
      kind: kubernetes
      kubernetes:
        network_policies:
          # Models are pulled from registries on the internet. Members can reach only the networks that are listed here.
          egress_networks: [0.0.0.0/0]
