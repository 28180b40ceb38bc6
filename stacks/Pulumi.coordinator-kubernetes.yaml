# yaml-language-server: $schema=../schema/generated/stack.schema.json
# Three coordinators on a local Kubernetes cluster (kind, k3d, minikube); see docs/quickstart/kubernetes.md. It uses the
# current context of your kubeconfig unless you set target.kubernetes.context.
config:
  # Otherwise the default Kubernetes provider deletes and recreates the nodes' config to change it.
  kubernetes:enableConfigMapMutable: true
  kubernetes:enableSecretMutable: true
  quorumkit:cluster:
    name: coordinator
    system: coordinator
    members: 3
    consensus:
      # The members may share a disk, so elections wait longer than on a LAN.
      election_timeout: 2s
      heartbeat_interval: 200ms
    resources:
      requests: { cpu: 100m, memory: 256Mi, storage: 10Gi }
      limits: { memory: 1Gi }
    storage:
      max_size: 8GB
    load_balancer:
      # A local cluster assigns no address to a Service of type LoadBalancer. Use kubectl port-forward.
      service_type: ClusterIP
      # With ClusterIP, TLS is off by default.
      tls: { enabled: true }
    target:
      kind: kubernetes
