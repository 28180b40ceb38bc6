/** Decides whether an update may continue with the data that the members have, and what they are permitted to do. Pure. */
import {
  type DeploymentRecord,
  describeForeignData,
  describeMissingData,
  isOwnData,
  mayBootstrap,
  type Permit,
} from "@quorumkit/schema/internal/identity.ts";
import type { MemberFacts } from "./members.ts";

export interface IdentityRequest {
  cluster: string;
  /** The resource, and the user and host that run the update. */
  deployer: Pick<DeploymentRecord["owner"], "urn" | "user">;
  /** The key of the `restore` option. */
  restore?: string | undefined;
  acceptDataLoss?: string | undefined;
  takeOver?: string | undefined;
  /** What the Pulumi state has recorded. Undefined if it has not deployed the cluster. */
  state?: { identity: string; owner: string; restore?: string | undefined } | undefined;
  /** The deployment records that exist. */
  records: readonly DeploymentRecord[];
  members: readonly MemberFacts[];
  /** Whether the cluster can have its data although none of these members has it. */
  mayBeElsewhere: boolean;
  /** Whether the members run in containers, which a second state cannot create again. */
  hasContainers: boolean;
  /** Random hex digits, for a new identity or owner. */
  random: string;
}

export interface IdentityDecision {
  identity: string;
  owner: string;
  permit?: Permit | undefined;
  /** Whether this update grants the permit, rather than continuing one that failed. */
  isGranted: boolean;
}

/** Stands for the data of a release that did not mark it. */
const unmarked = "data-unmarked";

export function decideIdentity(request: IdentityRequest): IdentityDecision | { refusal: string } {
  const { state, records, members, random } = request;
  const isOwner = records.some(({ owner }) => owner.id === state?.owner);
  const others = members.flatMap(({ otherRecord }) => otherRecord ?? []);
  const foreign = others.find(({ owner }) => owner.id !== state?.owner) ?? (isOwner ? undefined : records[0]);
  const mayHaveData = members.some(({ data }) => data !== "none");
  if (foreign !== undefined && mayHaveData && !mayAdopt(request, foreign))
    return { refusal: describeOwner(request, foreign) };

  // A former owner's state must not count as the owner again.
  const owner = foreign === undefined && state !== undefined ? state.owner : `owner-${random.slice(0, 12)}`;
  const newIdentity = `data-${random.slice(12, 24)}`;
  const wasDeployed = !mayHaveData && !request.mayBeElsewhere && members.some(({ isInstalled }) => isInstalled);
  const recorded = foreign?.identity ?? state?.identity ?? (wasDeployed ? unmarked : undefined);
  const decision =
    recorded === undefined ? decideFirst(request, newIdentity) : decideUpdate(request, recorded, newIdentity);
  if ("refusal" in decision) return decision;
  const refusal = findForeignData(request, decision) ?? findMissingData(request, decision);
  return refusal === undefined ? { ...decision, owner } : { refusal };
}

/** A component that is renamed or wrapped without an alias is a new resource of the same stack. */
function mayAdopt({ takeOver, deployer, state, hasContainers }: IdentityRequest, { owner }: DeploymentRecord): boolean {
  if (hasContainers) return false;
  const isSameStack = deployer.user === owner.user && getStack(deployer.urn) === getStack(owner.urn);
  return takeOver === owner.id || (state === undefined && isSameStack && deployer.urn !== owner.urn);
}

/** Returns `<project>/<stack>`. */
function getStack(urn: string): string {
  const [stack = "", project = ""] = urn.replace(/^urn:pulumi:/, "").split("::");
  return `${project}/${stack}`;
}

type DataDecision = Omit<IdentityDecision, "owner">;

/** Data that a destroy has kept is adopted with its identity. */
function decideFirst({ members, restore }: IdentityRequest, newIdentity: string): DataDecision {
  const permit: Permit = { allows: "any", restore, replaces: [] };
  return { identity: findIdentity(members) ?? newIdentity, permit, isGranted: true };
}

function findIdentity(members: readonly MemberFacts[]): string | undefined {
  return members.find(({ identity }) => identity !== undefined)?.identity;
}

/** Returns the permit of an update that has failed, unless the cluster may have served since. */
function findOpenPermit({ records, members, restore }: IdentityRequest, identity: string): Permit | undefined {
  if (records.some((record) => record.identity !== identity || record.permit === undefined)) return undefined;
  // If an update fails after it has started the last member, the cluster serves although the permit is not revoked.
  const mayHaveLostData = members.every(({ data, isInstalled, response }) =>
    response === undefined ? data === "none" && isInstalled === true : response.data?.status === "missing",
  );
  const permit = records[0]?.permit;
  return mayHaveLostData && restore === undefined && permit?.allows === "any" ? undefined : permit;
}

function decideUpdate(
  request: IdentityRequest,
  identity: string,
  newIdentity: string,
): DataDecision | { refusal: string } {
  const { cluster, members, restore, state } = request;
  const before = findOpenPermit(request, identity);
  const current = { identity, permit: before && { allows: before.allows, restore, replaces: before.replaces } };
  const holders = members.filter((member) => member.data === "some" && isOwnData(current, member.identity));
  const isAccepted = request.acceptDataLoss === identity;
  if (isAccepted && holders.length > 0) {
    const ids = holders.map(({ id }) => id).join(", ");
    return {
      refusal: `the data of cluster ${cluster} is not lost: it is on ${ids}. Fix: remove target.accept_data_loss`,
    };
  }
  const isNewRestore = restore !== undefined && restore !== state?.restore && holders.length === 0;
  if (!isAccepted && !(isNewRestore && before === undefined)) return { ...current, isGranted: false };
  // With a new identity, a disk that returns later is recognized as outdated.
  const replaces = [...(before?.replaces ?? []), identity];
  const permit: Permit = { allows: isAccepted ? "any" : "restore", restore, replaces };
  return { identity: (isAccepted ? findIdentity(members) : undefined) ?? newIdentity, permit, isGranted: true };
}

function findForeignData({ members }: IdentityRequest, decision: DataDecision): string | undefined {
  const marked = members.filter(({ data, identity }) => data === "some" && identity !== undefined);
  const foreign = marked.find(({ identity }) => !isOwnData(decision, identity));
  // The members can adopt one cluster's data, but no mixture.
  const isAdopted = decision.permit?.allows === "any" && new Set(marked.map(({ identity }) => identity)).size === 1;
  if (foreign === undefined || isAdopted) return undefined;
  return describeForeignData(foreign.id, foreign.identity ?? "", getRecordedIdentity(decision));
}

function findMissingData(request: IdentityRequest, decision: DataDecision): string | undefined {
  const { cluster, members, mayBeElsewhere, restore } = request;
  if (mayBeElsewhere || members.some(({ data }) => data !== "none") || mayBootstrap(decision, restore))
    return undefined;
  return describeMissingData(cluster, getRecordedIdentity(decision), restore !== undefined);
}

/** A refused update records no new identity. */
function getRecordedIdentity({ identity, permit, isGranted }: DataDecision): string {
  return (isGranted ? permit?.replaces.at(-1) : undefined) ?? identity;
}

function describeOwner(
  { cluster, hasContainers }: IdentityRequest,
  { owner: { id, urn, user, since } }: DeploymentRecord,
): string {
  return (
    `cluster ${cluster} belongs to a different Pulumi state or component: ${user} deployed it at ${since}, from the stack ${getStack(urn)}. ` +
    "Fix: use that state (pulumi login, or pulumi stack import). If the component was renamed or moved, add an alias for its old URN. " +
    `To take the cluster over, ${hasContainers ? "remove its containers and its network, and " : ""}set target.take_over to ${id}: its data stays, but its generated CA, tokens, API keys and backup password are replaced`
  );
}
