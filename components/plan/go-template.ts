/** A text for a place that is read as a template of Go, as many of Alertmanager and of a swarm are: it comes out as it is. */
export function goTemplateText(text: string): string {
  return text.replaceAll("{{", '{{"{{"}}');
}
