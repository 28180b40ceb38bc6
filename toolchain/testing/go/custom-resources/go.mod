module quorumkit/toolchain/custom-resources

go 1.24.0

require (
	github.com/prometheus-operator/prometheus-operator v0.82.2
	k8s.io/autoscaler/vertical-pod-autoscaler v1.3.0
	sigs.k8s.io/gateway-api v1.3.0
)
