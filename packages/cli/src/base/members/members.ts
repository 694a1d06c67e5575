/**
 * A cluster as it can be seen from here, now: every member is asked by itself and in parallel, so one that is dead, slow or of
 * another opinion is seen as such, and the picture is there even when none answers.
 */
import type { Instance } from "@aether/cloud/internal/contract/provider";
import type { AgentSummary } from "@aether/core/internal/maintenance/nodes/summary";
import type { MemberRelease } from "@aether/core/internal/cluster/upgrade/release";
import { withHost } from "@aether/core/internal/kernel/address";
import { dialOf, readJournal } from "../home/journal.ts";
import type { Connection } from "../context/connection.ts";
import { clientOf, type Api, type CloudInstanceAnswer, type MemberAnswer, type NodeAnswer } from "../context/api.ts";
import { clusterFolder } from "../home/home.ts";
import { NoAccess } from "../context/https-api.ts";
import { Failure } from "../terminal/failure.ts";

export interface MemberView {
  /** The Raft member id; null while no source knows it. */
  readonly id: number | null;
  readonly name: string;
  readonly duty: string;
  readonly role: string;
  /** Null for a node that is expected and has not joined. */
  readonly address: string | null;
  /** The public IP address of its cloud machine. */
  readonly publicHost?: string;
  readonly applied: number | null;
  /** Entries behind the highest commit index seen. */
  readonly lag: number | null;
  readonly contact: string;
  /** Did it answer within the second? */
  readonly answers: boolean;
  /**
   * "here": it answered this computer. "elsewhere": it did not, but it is a cloud machine that the leader hears, and this computer has its
   * address only from the log, so that address may be one that only its peers reach. "nowhere": any other member that did not answer.
   */
  readonly reach: "here" | "elsewhere" | "nowhere";
  /** Why it did not answer, in words; null if it did. */
  readonly silence: string | null;
  /** The leader hears it and cannot connect to it: it gets no entries. */
  readonly unreached?: { readonly address: string; readonly why: string };
  /** The instance's state as its provider sees it; null when the instance is not managed from here. */
  readonly state: string | null;
  /** Known only for a member that answers. For one without `release`, see cluster/old-data/old-cluster.ts. */
  readonly version?: string;
  readonly release?: MemberRelease;
  readonly certificate?: NonNullable<MemberAnswer["certificate"]>;
  readonly history?: NonNullable<MemberAnswer["history"]>;
  /** How many agents it serves, and why its port for them is closed. */
  readonly agentSessions?: number;
  readonly agentFault?: string | null;
  /** With provider hosts, on the computer that made the cluster. */
  readonly host?: string;
  readonly pid?: number;
  readonly dataDir?: string;
  /** In a cloud: what the log says of its machine. */
  readonly machine?: Pick<CloudInstanceAnswer, "provider" | "attempt" | "zone" | "size" | "state" | "id" | "fault" | "held">;
}

export interface ClusterView {
  readonly name: string;
  readonly id: string;
  /** The name of the node that a quorum of the answering members calls leader. */
  readonly leader: string | null;
  readonly term: number;
  /** Not there while no member that takes part answers. */
  readonly featureLevel?: number;
  /** The highest commit index seen. */
  readonly index: number;
  readonly quorum: { readonly voters: number; readonly needed: number; readonly answering: number; readonly holds: boolean };
  /** Do the members' states agree? Null if no two differ, but not all answered for the same index. */
  readonly digests: { readonly equal: boolean | null; readonly index: number | null };
  readonly members: readonly MemberView[];
  readonly agents?: AgentSummary;
  /** None of its members answers, and one of a cluster with the same CA and another id does. */
  readonly otherCluster?: true;
  /** Not there while all is well: how far the log's time is ahead of the clock, and whose clocks are not as most are. */
  readonly clocks?: {
    readonly logAheadMs: number;
    readonly wrong: readonly { readonly node: string; readonly aheadMs: number }[];
  };
}

/** What is known of one member before it is asked. */
interface Known {
  name: string;
  /** Null for a node that is expected and has not joined. */
  address: string | null;
  host?: string | undefined;
  member: number | null;
  row: NodeAnswer | null;
  instance: Instance | null;
  machine: CloudInstanceAnswer | null;
}

interface Asked extends Known {
  readonly answer: MemberAnswer | null;
  readonly silence: string | null;
}

const answerMs = 1_000;

/** Never fails because members are down; fails when the files on this computer cannot be read, or its certificate is revoked. */
export async function viewCluster(connection: Connection, home: string): Promise<ClusterView> {
  const { context } = connection;
  const { local, dials } = await localMembers(home, context.cluster.name);
  const addresses = new Set([...context.endpoints, ...local.flatMap(({ address }) => (address === null ? [] : [address]))]);
  const answers = new Map<string, MemberAnswer | Failure>();
  await Promise.all([...addresses].map(async (address) => answers.set(address, await askMember(connection, address))));
  const known = await knownMembers(connection, local, answers);
  // The log may name addresses that neither the context nor the journal has. They are asked in a second round.
  const sought = known.filter((member) => !isFoundInCloud(member, answers));
  const unasked = new Set(sought.flatMap((member) => listAddresses(member, dials)).filter((address) => !answers.has(address)));
  // A member that the others hear may only have been slow.
  const heard = sought.flatMap(({ address, row }) => (address !== null && row?.contact === "reachable" ? address : []));
  const again = heard.filter((address) => answers.get(address) instanceof Failure);
  await Promise.all([...unasked, ...again].map(async (address) => answers.set(address, await askMember(connection, address))));
  const view = drawView(
    context.cluster,
    known.map((member) => withAnswer({ ...member, address: chooseAddress(member, answers, dials, addresses) }, answers)),
    addresses,
  );
  const otherClusterAnswers = [...answers.values()].some((one) => one instanceof Failure && one.message.includes("wrongCluster"));
  return otherClusterAnswers && view.quorum.answering === 0 ? { ...view, otherCluster: true } : view;
}

/** The other address of such a member is not asked, because a private address is silent from outside, and would delay every status. */
function isFoundInCloud({ address, row }: Known, answers: ReadonlyMap<string, MemberAnswer | Failure>): boolean {
  const answer = answers.get(address ?? "");
  if (row?.publicHost === undefined || answer instanceof Failure) return false;
  return answer?.member === row.member;
}

function publicAddressOf(row: NodeAnswer | null): string | null {
  if (row?.publicHost === undefined || row.address === null) return null;
  return withHost(row.address, row.publicHost);
}

/** Where a member may be reached: what the log says of it and of its machine, which may be newer, then what this computer has found. */
function listAddresses({ address, row, machine }: Known, dials: ReadonlyMap<string, string>): readonly string[] {
  const told = [row?.address ?? null, machine?.address ?? null].map((one) => (one === null ? null : (dials.get(one) ?? one)));
  return [...told, publicAddressOf(row), address].filter((one) => one !== null);
}

/** Where it answers as the member that the log knows; else where anything of its name answers; else where the log says that it is. */
function chooseAddress(
  known: Known,
  answers: ReadonlyMap<string, MemberAnswer | Failure>,
  dials: ReadonlyMap<string, string>,
  localAddresses: ReadonlySet<string>,
): string | null {
  const places = listAddresses(known, dials);
  const answerOf = (place: string): MemberAnswer | null => {
    const answer = answers.get(place);
    return answer === undefined || answer instanceof Failure || answer.node !== known.name ? null : answer;
  };
  const isLoggedMember = (place: string): boolean => known.row !== null && answerOf(place)?.member === known.row.member;
  const answering = places.find(isLoggedMember) ?? places.find((place) => answerOf(place) !== null);
  if (answering !== undefined) return answering;
  const [told = null] = places;
  return told !== null && localAddresses.has(told) ? told : (publicAddressOf(known.row) ?? told);
}

function withAnswer(known: Known, answers: ReadonlyMap<string, MemberAnswer | Failure>): Asked {
  const answer = answers.get(known.address ?? "");
  if (answer === undefined || answer instanceof Failure)
    return { ...known, answer: null, silence: answer?.message ?? "not asked" };
  // Another node may have taken the address; its answer says nothing about this one.
  if (answer.node !== known.name) return { ...known, answer: null, silence: `${answer.node} answers at ${known.address}` };
  return { ...known, answer, silence: null };
}

async function askMember(connection: Connection, address: string): Promise<MemberAnswer | Failure> {
  const api = connection.member(address);
  try {
    return await clientOf(api).health.member({ timeoutMs: answerMs });
  } catch (error) {
    if (error instanceof Failure && !(error instanceof NoAccess)) return error;
    throw error;
  } finally {
    api.close();
  }
}

interface LocalKnowledge {
  readonly local: readonly Known[];
  /** From the address that a member advertises to its peers, to the one at which this computer reaches it. */
  readonly dials: ReadonlyMap<string, string>;
}

/** What this computer knows: the journal's nodes and, where they are its own processes, the provider's instances. */
async function localMembers(home: string, cluster: string): Promise<LocalKnowledge> {
  const journal = await readJournal(clusterFolder(home, cluster).journal);
  if (journal === null) return { local: [], dials: new Map() };
  const nodes = journal.identity?.nodes ?? [];
  const byName = new Map<string, Known>();
  for (const node of nodes) {
    const { name, member } = node;
    byName.set(name, {
      name,
      address: dialOf(node) || null,
      host: node.host?.name,
      member,
      row: null,
      instance: null,
      machine: null,
    });
  }
  // Neither a cloud nor hosts are asked: what the log says is shown, and needs no credentials.
  if (journal.provider !== "local") {
    return { local: [...byName.values()], dials: new Map(nodes.map((node) => [node.address, dialOf(node)])) };
  }
  const { localProvider } = await import("../provider/local-cluster.ts");
  const { provider } = await import("../provider/provider-call.ts");
  const { clusterLabels } = await import("@aether/cloud/internal/contract/labels");
  const folder = clusterFolder(home, cluster, journal.settings.dataDir);
  for (const instance of await provider(localProvider(cluster, folder).compute.list(clusterLabels(cluster)))) {
    const { name, address } = instance;
    const known = byName.get(name);
    // Instances that the journal does not know are leftovers of nodes that have left.
    if (known !== undefined) byName.set(name, { ...known, address, instance });
  }
  return { local: [...byName.values()], dials: new Map() };
}

/** The rows of any member that answers, the journal and the answers themselves, brought together by name. */
async function knownMembers(
  connection: Connection,
  local: readonly Known[],
  answers: ReadonlyMap<string, MemberAnswer | Failure>,
): Promise<readonly Known[]> {
  const byName = new Map(local.map((member) => [member.name, { ...member }]));
  const merge = (name: string, address: string | null, given: number, row: NodeAnswer | null): void => {
    const before = byName.get(name);
    // A daemon without a data folder calls itself member 0.
    const member = given === 0 ? (before?.member ?? null) : given;
    byName.set(name, {
      name,
      address,
      member,
      host: before?.host,
      row: row ?? before?.row ?? null,
      instance: before?.instance ?? null,
      machine: null,
    });
  };
  for (const [address, answer] of answers) if (!(answer instanceof Failure)) merge(answer.node, address, answer.member, null);
  const { nodes, instances } = await readRows(connection, answers);
  for (const row of nodes) {
    if (!row.left) merge(row.name, byName.get(row.name)?.address ?? null, row.member, row);
    else byName.delete(row.name);
  }
  for (const machine of instances) {
    const known = byName.get(machine.node);
    if (known !== undefined) known.machine = machine;
  }
  return [...byName.values()].toSorted((a, b) => byNodeName(a.name, b.name));
}

let collator: Intl.Collator | undefined;
/** n2 before n10. */
export const byNodeName = (a: string, b: string): number =>
  (collator ??= new Intl.Collator("en", { numeric: true })).compare(a, b);

/** The rows of nodes and cloud instances, read without a quorum from the member that has applied most. Empty if that fails. */
async function readRows(
  connection: Connection,
  answers: ReadonlyMap<string, MemberAnswer | Failure>,
): Promise<{ readonly nodes: readonly NodeAnswer[]; readonly instances: readonly CloudInstanceAnswer[] }> {
  const none = { nodes: [], instances: [] };
  const live = [...answers].flatMap(([address, answer]) => (answer instanceof Failure ? [] : [{ address, answer }]));
  const freshest = live.toSorted((a, b) => b.answer.applied - a.answer.applied)[0];
  if (freshest === undefined) return none;
  const api = connection.member(freshest.address);
  try {
    const asked = clientOf(api).nodes.list({ query: { consistency: "stale" }, timeoutMs: answerMs });
    const [{ nodes }, instances] = await Promise.all([asked, readCloudInstances(api)]);
    return { nodes, instances };
  } catch (error) {
    if (error instanceof Failure) return none;
    throw error;
  } finally {
    api.close();
  }
}

/** Empty if the request fails, as it does at a member of a release that had no cloud instances. */
async function readCloudInstances(api: Api): Promise<readonly CloudInstanceAnswer[]> {
  try {
    return (await clientOf(api).instances.list({ query: { consistency: "stale" }, timeoutMs: answerMs })).instances;
  } catch (error) {
    if (error instanceof Failure) return [];
    throw error;
  }
}

function drawView(
  cluster: { readonly id: string; readonly name: string },
  asked: readonly Asked[],
  localAddresses: ReadonlySet<string>,
): ClusterView {
  const answers = asked.flatMap(({ answer }) => (answer === null ? [] : [answer]));
  const index = Math.max(0, ...answers.map(({ commit }) => commit));
  // The member with the highest term, and then the most entries applied, tells who the voters and the leader are.
  const newest = answers.toSorted((a, b) => b.term - a.term || b.applied - a.applied)[0];
  const voters = newest?.voters ?? asked.flatMap(({ member, row }) => (member === null || row?.left === true ? [] : [member]));
  const needed = Math.floor(voters.length / 2) + 1;
  const answering = answers.filter(({ member }) => voters.includes(member)).length;
  const leader = newest?.leader ?? null;
  const followers = answers.filter((one) => one.leader?.member === leader?.member && one.term === newest?.term);
  const agreed = leader !== null && followers.filter(({ member }) => voters.includes(member)).length >= needed;
  const unreached = answers.find(({ member }) => agreed && member === leader.member)?.unreached ?? [];
  return {
    name: cluster.name,
    id: cluster.id,
    leader: agreed ? leader.node : null,
    term: newest?.term ?? 0,
    ...(index === 0 ? {} : { featureLevel: Math.max(...answers.map(({ featureLevel = 1 }) => featureLevel)) }),
    index,
    quorum: { voters: voters.length, needed, answering, holds: agreed },
    digests: compareDigests(answers),
    ...summariseClocks(answers),
    ...(newest?.agents && { agents: newest.agents.cluster }),
    members: asked.map((one) => {
      const cut = unreached.find(({ node }) => node === one.name);
      const drawn = { ...drawMember(one, index), reach: classifyReach(one, agreed, localAddresses) };
      return cut === undefined ? drawn : { ...drawn, unreached: { address: cut.address, why: cut.why } };
    }),
  };
}

function summariseClocks(answers: readonly MemberAnswer[]): Pick<ClusterView, "clocks"> {
  const logAheadMs = Math.max(0, ...answers.map((answer) => answer.logAheadMs ?? 0));
  const wrong = answers.flatMap(({ node, clockOffMs }) => {
    const aheadMs = Math.round(clockOffMs ?? 0);
    return aheadMs === 0 ? [] : [{ node, aheadMs }];
  });
  return logAheadMs === 0 && wrong.length === 0 ? {} : { clocks: { logAheadMs, wrong } };
}

/**
 * Compares the members' state digests. They are equal only if all members answered for the same index; one pair that differs at any index
 * makes them unequal.
 */
export function compareDigests(answers: readonly Pick<MemberAnswer, "digest">[]): ClusterView["digests"] {
  const byIndex = new Map<number, string[]>();
  for (const { digest } of answers) {
    if (digest !== null) byIndex.set(digest.index, [...(byIndex.get(digest.index) ?? []), digest.digest]);
  }
  const groups = [...byIndex].toSorted(([a], [b]) => b - a);
  const split = groups.find(([, digests]) => new Set(digests).size > 1);
  if (split !== undefined) return { equal: false, index: split[0] };
  const full = groups.find(([, digests]) => digests.length === answers.length);
  return full === undefined ? { equal: null, index: null } : { equal: true, index: full[0] };
}

/** See {@link MemberView.reach}. What the log says of contact counts only while a quorum agrees on the leader (`agreed`). */
function classifyReach(
  { answer, row, machine, address }: Asked,
  agreed: boolean,
  localAddresses: ReadonlySet<string>,
): MemberView["reach"] {
  if (answer !== null) return "here";
  const isAddressOnlyInLog = machine !== null && address !== null && !localAddresses.has(address);
  return agreed && isAddressOnlyInLog && row?.contact === "reachable" ? "elsewhere" : "nowhere";
}

function drawMember(asked: Asked, index: number): Omit<MemberView, "reach"> {
  const { answer, row, instance } = asked;
  const pid = instance?.facts["pid"];
  const dataDir = instance?.facts["dataDir"];
  return {
    id: row?.member ?? asked.member,
    name: asked.name,
    duty: row?.duty ?? "unknown",
    role: answer?.role ?? "unknown",
    address: asked.address,
    ...(row?.publicHost !== undefined && { publicHost: row.publicHost }),
    applied: answer?.applied ?? null,
    lag: answer === null ? null : Math.max(0, index - answer.applied),
    contact: row?.contact ?? "unknown",
    answers: answer !== null,
    silence: asked.silence,
    state: instance?.rawState ?? asked.machine?.state ?? null,
    ...(answer === null ? {} : { version: answer.version }),
    ...(answer?.release === undefined ? {} : { release: answer.release }),
    ...(answer?.history && { history: answer.history }),
    ...(answer?.certificate === undefined ? {} : { certificate: answer.certificate }),
    ...(answer?.agents && { agentSessions: answer.agents.sessions, agentFault: answer.agents.fault }),
    ...(asked.host === undefined ? {} : { host: asked.host }),
    ...(typeof pid === "number" ? { pid } : {}),
    ...(typeof dataDir === "string" ? { dataDir } : {}),
    ...(asked.machine === null ? {} : { machine: drawMachine(asked.machine) }),
  };
}

const drawMachine = ({ provider, attempt, zone, size, state, id, fault, held }: CloudInstanceAnswer) =>
  ({ provider, attempt, zone, size, state, id, fault, held }) as const;
