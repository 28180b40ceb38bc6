/** Explains a failed preview in the kit's own words, because third-party messages may quote user values. Pure. */
import { offlinePreviewPrefix } from "@quorumkit/components/internal/plan/kubernetes-names.ts";
import { parseUrn } from "@quorumkit/toolchain/installer/deletion.mjs";
import { formatList } from "../clusters.ts";
import type { Verdict } from "../report.ts";
import type { EngineRun } from "./pulumi.ts";
import { describeStep, isKitResource } from "./steps.ts";

export interface Failure {
  verdict: Verdict;
  reason: string;
  /** Whether the only problem is that Docker, Kubernetes or AWS is unreachable. Every preview of their resources contacts them. */
  unreachable?: true;
}

/** Errors that Pulumi prints before the program runs, with explanations. */
const startupErrors: readonly [RegExp, Verdict, (stack: string) => string][] = [
  [
    /no stack named/,
    "unknown",
    (stack) =>
      `Stack ${stack} does not exist in the Pulumi backend yet. Create it with \`pulumi stack init ${stack}\`.`,
  ],
  [
    /incorrect passphrase|passphrase must be set/,
    "failed",
    () =>
      "The passphrase is missing or incorrect. Set PULUMI_CONFIG_PASSPHRASE to the one that the stack was created with.",
  ],
  [
    /validating stack config|message authentication failed|illegal base64/,
    "failed",
    (stack) =>
      `A secret in the stack file of ${stack} cannot be decrypted: it is corrupted, or was encrypted for a different stack. ` +
      "Set it again with `pulumi config set --secret`.",
  ],
  [
    /PULUMI_ACCESS_TOKEN|not logged in|problem logging in|could not determine current .*user/i,
    "failed",
    () => "Pulumi is not logged in. Set PULUMI_BACKEND_URL and the credentials for that backend.",
  ],
  [
    /no Pulumi.* plugin|could not (?:find|load) plugin|failed to load language plugin/i,
    "failed",
    () => "A Pulumi plugin is missing. Run `pulumi preview` to see which one.",
  ],
];

const noKubernetes = "The Kubernetes cluster is unreachable from this host.";

/** These rejections are about the host that runs the preview, not about the change. */
const missingAwsSetup = /no AWS credentials were found|the AWS CLI is not on PATH/;

const noAws = "This host has no access to the AWS account.";

const unreachable: readonly [RegExp, string][] = [
  [missingAwsSetup, noAws],
  // The credentials of a state backend in S3 do not admit the lookups.
  [/\b(?:AccessDenied|UnauthorizedOperation|ExpiredToken|No valid credential sources found)/, noAws],
  [/Error pinging Docker server|Cannot connect to the Docker daemon/, "Docker is unreachable from this host."],
  [/^target\.kubernetes\.\w+: .*Fix: |Kubernetes cluster is unreachable/s, noKubernetes],
];

/** Whether the program continued without reaching Kubernetes. Its steps are then guesses that do not reflect what is running. */
export function ranWithoutKubernetes({ events }: Pick<EngineRun, "events">): boolean {
  return events.some(({ diagnosticEvent }) => diagnosticEvent?.message.includes(offlinePreviewPrefix) === true);
}

/** Explains a run that is incomplete or could not reach Kubernetes. */
export function explainFailure({ events, stderr, code }: EngineRun, stack: string): Failure {
  const errors = events.flatMap(({ diagnosticEvent }) =>
    diagnosticEvent?.severity === "error" ? [diagnosticEvent] : [],
  );
  const rejections = [...new Set(errors.flatMap(({ urn = "", message }) => extractRejection(urn, message)))];
  const policies = events.flatMap(({ policyEvent }) =>
    policyEvent?.enforcementLevel === "mandatory"
      ? [
          `Policy pack ${policyEvent.policyPackName}: ${parseUrn(policyEvent.resourceUrn ?? "").name} violates ${policyEvent.policyName}`,
        ]
      : [],
  );
  const reasons = [...rejections, ...new Set(policies), ...describeProtected(errors)];
  if (reasons.length > 0) return { verdict: "refused", reason: reasons.join("\n") };
  const connectionError = unreachable.find(([pattern]) => errors.some(({ message }) => pattern.test(message.trim())));
  if (connectionError !== undefined) return { verdict: "unknown", reason: connectionError[1], unreachable: true };
  if (ranWithoutKubernetes({ events })) return { verdict: "unknown", reason: noKubernetes, unreachable: true };
  const known = startupErrors.find(([pattern]) => pattern.test(stderr));
  if (known !== undefined) return { verdict: known[1], reason: known[2](stack) };
  const sources = [...new Set(errors.map(({ urn = "" }) => describeSource(urn)))];
  const where = sources.length === 0 ? "Pulumi" : sources.join(", ");
  return {
    verdict: "failed",
    reason: `${where} failed (exit code ${code}). Run \`pulumi preview --stack ${stack}\` to see the error.`,
  };
}

/** The engine has one message for a deletion, and one for a replacement. Both quote the URN. */
function describeProtected(errors: readonly { message: string }[]): string[] {
  const pattern =
    /resource "(urn:.+?)"(?: cannot be deleted\s+because it is protected|.*\s+as it is currently marked for protection)/;
  const names = new Set(
    errors.flatMap(({ message }) => pattern.exec(message)?.[1] ?? []).map((urn) => parseUrn(urn).name),
  );
  if (names.size === 0) return [];
  return [
    `The change deletes or replaces protected resources: ${formatList([...names].sort())}. Set \`protect: false\` and run \`pulumi up\` first.`,
  ];
}

function describeSource(urn: string): string {
  const { type, name } = parseUrn(urn);
  return type === "" || type === "pulumi:pulumi:Stack" ? "The program" : describeStep({ type, name });
}

/** Extracts the kit's own input validation errors, which mask secrets. */
function extractRejection(urn: string, message: string): string[] {
  const [, problems] = /^pulumi\.InputPropertiesError: (.*)$/s.exec(message.trim()) ?? [];
  if (problems !== undefined) {
    const [, ...lines] = problems.trim().split("\n");
    return lines.length > 0 && lines.every((line) => missingAwsSetup.test(line)) ? [] : [problems.trim()];
  }
  // The engine prefixes the reason with the value.
  const [, reason] = isKitResource({ urn }) ? (/ has a problem: (.*)$/s.exec(message.trim()) ?? []) : [];
  return reason === undefined ? [] : [reason];
}
