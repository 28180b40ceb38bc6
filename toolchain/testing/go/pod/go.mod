module quorumkit/toolchain/pod

go 1.26.0
