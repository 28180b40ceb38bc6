/** Expressions and templates for custom rules. The unit test checks the verdicts, and a system test compares them with promtool. */

export const validExpressions = [
  'up{job="coordinator", instance!~"orders-(1|2)"} == 0',
  "sum by (instance) (rate(http_requests_total{status=~'5..'}[5m])) / on (instance) group_left (version) build_info > 0.05",
  "histogram_quantile(0.99, sum(rate(latency_bucket[1h30m] offset 1d)) without (job)) > 1e-1",
  "max_over_time((a + b)[10m:30s]) > 2 * a offset -1w unless ignoring (job) absent(b @ end())",
  "# Only by day.\ntime() - job:last_run:seconds > 3600 and on () hour() >= 8",
  'topk(3, label_replace({__name__=~"(?i)disk_.+", path=~`/srv/\\d{1,3}\\.[a-z]*`}, "a", "$1", "b", "(.*)"))',
  'count_values("v", round(-up{name=~"a\\\\.b: ü"}, 5)) > bool scalar(vector(1 < bool 2))',
];

export const invalidExpressions: readonly (readonly [string, RegExp])[] = [
  ["node_status == 'down'", /'down' has the type string/],
  ["sum(up", /syntax error/],
  ["rates(up[5m])", /unknown function/],
  ["rate(up) > 1", /up has the type instant vector, expected range vector/],
  ["up[5m] > 1", /has the type range vector/],
  ["rate(sum(up)[5m])", /a range cannot follow sum\(up\)/],
  ["rate(up[300])", /duration with a unit/],
  ["time() - up > 5m", /plain number/],
  ["sum(up) offset 5m", /must directly follow a selector/],
  ["topk(up)", /number of arguments/],
  ["limitk(1, up)", /limitk is not supported/],
  ["up and 1", /1 has the type scalar/],
  ["vector(1 > 2)", /needs bool/],
  ["a * on (x) group_left (x) b", /label x is in both/],
  ['up{job=~"(a"}', /regular expression/],
  ['up{job=~"(?!a).*"}', /regular expression/],
  ['up{job=~"a\\.b"}', /backslash/],
  ['{job=~".*"}', /needs a metric name/],
  ["up\u00A0== 0", /invisible character/],
];

export const validTemplates = [
  'Plain text: $HOME, "quotes", # and }} stay\nas they are',
  '{{ $labels.instance }} is at {{ $value | printf "%.1f" }} ({{humanizePercentage .Value}})',
  '{{- if gt $value 1.5 -}} high {{ else if eq $labels.job "a}}" }} a {{ else }} low {{ end }}{{/* note */}}',
  '{{ range $i, $s := query "up" }}{{ $i }}: {{ $s.Labels.job }}{{ end }} {{ "{{" }}',
  "{{ with $x := (query `up` | first).Labels }}{{ index $x `job` | toUpper }}{{ end }}",
];

export const invalidTemplates: readonly (readonly [string, RegExp])[] = [
  ["{{ $labels.instance }", /not closed/],
  ["{{ $label.instance }}", /\$label is not defined/],
  ["{{ $value | humanise }}", /humanise is not a known function/],
  ["{{ $labels.my-label }}", /not a known function or a supported value/],
  ["{{ if $value }}a", /end }} is missing/],
  ["a{{ end }}", /unexpected/],
  ["{{ with $x := 1 }}{{ end }}{{ $x }}", /\$x is not defined/],
  ["{{ $value | 1 }}", /a function must follow/],
  ["{{}}", /value is missing/],
];
