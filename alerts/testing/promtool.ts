/** Generates files for `promtool test rules` from the test cases. */
import { stringify } from "yaml";
import {
  alertGroups,
  alertRules,
  getAlertDefinitions,
  getAlertMetadata,
  type AlertGroup,
  type KnownAlertKey,
} from "../alert-rules.ts";
import { type AlertRule, type RecordingRule, rulesYaml, writeAlerts } from "../rule.ts";
import { allCases } from "./all-cases.ts";
import type { AlertCase, Firing } from "./case.ts";
import type { Sample } from "./sample.ts";

/** A rule file with one alert and the recording rules it needs, and its test file. */
export interface PromtoolFiles {
  key: KnownAlertKey;
  rules: string;
  /** @param ruleFile path of the rule file */
  tests: (ruleFile: string) => string;
}

/** Returns one pair of files for each alert that applies to the sample. */
export function promtoolFiles(sample: Sample): PromtoolFiles[] {
  const { input } = sample;
  const cases = allCases(sample);
  const recordings = alertRules(input).flatMap(({ rules }) => rules.filter((rule) => "record" in rule));
  return Object.entries(getAlertDefinitions(input)).flatMap(([group, definitions]) =>
    Object.entries(definitions).flatMap(([key, definition]) =>
      writeAlerts({ [key]: definition }, getAlertMetadata(input, group)).map((rule): PromtoolFiles => {
        const known = key as KnownAlertKey;
        const { fires, silent } = cases[known];
        // Tests that span days sample and evaluate every half hour.
        const intervals = new Set([...fires, ...silent].map(({ interval = "1m" }) => interval));
        if (intervals.size > 1) throw new Error(`the cases of ${key} have different intervals`);
        return {
          key: known,
          rules: rulesYaml([{ name: "tested", rules: [...recordings.filter(isUsedIn(rule)), rule] }]),
          tests: (ruleFile) =>
            stringify(
              {
                rule_files: [ruleFile],
                evaluation_interval: [...intervals].join(),
                tests: [
                  ...fires.map((test) => toPromtoolTest(rule, test, test.alerts)),
                  ...silent.map((test) => toPromtoolTest(rule, test, [])),
                ],
              },
              { lineWidth: 0, aliasDuplicateObjects: false },
            ),
        };
      }),
    ),
  );
}

/** Returns the keys of all alerts, including those that do not apply to the sample. */
export function allAlertKeys(sample: Sample): string[] {
  return (Object.keys(alertGroups) as AlertGroup[]).flatMap((group) => Object.keys(alertGroups[group](sample.context)));
}

function isUsedIn({ expression }: AlertRule): (recording: RecordingRule) => boolean {
  return ({ record }) => expression.includes(record);
}

function toPromtoolTest(
  rule: AlertRule,
  { about, series, interval = "1m", at }: AlertCase,
  alerts: readonly Firing[],
): unknown {
  return {
    name: about,
    interval,
    input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
    alert_rule_test: [
      {
        alertname: rule.alert,
        eval_time: at,
        exp_alerts: alerts.map(({ labels = {}, value }) => {
          // Templates can only refer to series labels, and a cluster's rules always have `cluster`.
          const all = { ...labels, ...rule.labels };
          const annotations = Object.entries(rule.annotations).map(([name, text]) => [name, render(text, all, value)]);
          return { exp_labels: all, exp_annotations: Object.fromEntries(annotations) as unknown };
        }),
      },
    ],
  };
}

/** Expands a template as Prometheus would. Throws if the case lacks a value that the template uses. */
function render(text: string, labels: Readonly<Record<string, string>>, value: string | undefined): string {
  return text.replaceAll(/\{\{ \$(?:labels\.(\w+)|value)(?: \|[^}]*)? \}\}/g, (template, label: string | undefined) => {
    const found = label === undefined ? value : labels[label];
    if (found === undefined) throw new Error(`the case does not say what ${template} is`);
    return found;
  });
}
