/** The classes that quorumkit uses from the Kubernetes client. The npm package bundles only these, so load them from here. */
export { KubeConfig } from "@kubernetes/client-node/dist/config.js";
export { Exec } from "@kubernetes/client-node/dist/exec.js";
export { PortForward } from "@kubernetes/client-node/dist/portforward.js";
