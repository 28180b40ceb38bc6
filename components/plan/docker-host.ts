/** Validation and naming for Docker hosts. Pure. */
import { type Problem, show } from "@quorumkit/schema";

/**
 * Returns the name of a container or network, or a volume name prefix. Names are global to the host, so they include the
 * stack name. `stack` is `<project>/<stack>`.
 */
export function dockerName(stack: string, service: string): string {
  return `${stack.slice(stack.lastIndexOf("/") + 1)}-${service}`;
}

/** Rejects remote Docker hosts, because container files are bind-mounted from this host. */
export function dockerHostProblems(option: string, dockerHost: string, alternative = ""): Problem[] {
  if (dockerHost.startsWith("unix://")) return [];
  const want = `a unix:// endpoint on this host${alternative}`;
  const message = `docker_host must be ${want}, got ${show(dockerHost)}`;
  return [{ severity: "error", path: option, message, got: dockerHost, want, rule: "docker-host-is-this-machine" }];
}

/**
 * resolv.conf options for containers. Docker forwards unknown names, such as that of a stopped container, to the host's DNS
 * servers. If those do not respond, a process would block for ten seconds and could not exit.
 */
export const dnsOptions: readonly string[] = ["timeout:1", "attempts:2"];
