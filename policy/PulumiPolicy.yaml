description: Enforces quorumkit's schema rules and the safety requirements for a cluster's resources.
# The nodejs runtime does not work here: it compiles TypeScript differently, and older versions cannot run policy packs.
# Pulumi starts this package's pulumi-analyzer-policy-quorumkit instead, which must be on PATH (node_modules/.bin).
runtime: quorumkit
