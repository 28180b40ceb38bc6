/** Escapes a string for a field that is evaluated as a Go template, as many are in Alertmanager and Swarm. */
export function escapeGoTemplate(text: string): string {
  return text.replaceAll("{{", '{{"{{"}}');
}
