/** A type that the Grafana SDK lacks. */
import type { AnnotationQuery } from "@grafana/grafana-foundation-sdk/dashboard";

/** An annotation query with the extra fields that Grafana's Prometheus data source reads. */
export interface PrometheusAnnotation extends AnnotationQuery {
  /** May contain labels, such as `{{instance}}`. */
  titleFormat: string;
  textFormat: string;
  /** Comma-separated label names. */
  tagKeys: string;
  /** If true, the value is the annotation's time in milliseconds since the epoch. Otherwise each sample of 1 is an annotation. */
  useValueForTime: boolean;
}
