/** Asks systemd on a host whether a unit runs. */
import { shellQuote } from "@quorumkit/schema";
import { unitName } from "../../plan/systemd-unit.ts";

/**
 * Returns a command that runs `command` if the unit is active. It ends the script with an error if systemd reports no state,
 * because the exit code of `is-active` does not distinguish that from a stopped unit.
 */
export function formatIfActive(name: string, command: string): string {
  const unit = shellQuote(unitName(name));
  return `case $(systemctl is-active ${unit}) in
  active | reloading | refreshing) ${command} ;;
  inactive | failed | activating | deactivating | maintenance | unknown) ;;
  *) echo systemctl did not report the state of ${unit} >&2; exit 1 ;;
esac`;
}
