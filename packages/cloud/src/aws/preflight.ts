/** Checks whether these credentials could create every instance that the cluster may ask for, by EC2's dry run and its catalogue. */
import { CloudFailure, failedAs } from "../contract/failure.ts";
import type { Clock } from "../contract/clock.ts";
import { passed, refused, type PreflightMachine, type PreflightRequest } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { makeCatalogue } from "./catalogue.ts";
import type { Ec2, RunInstance } from "./ec2.ts";
import type { Images } from "./images.ts";
import { asked, networkChecks } from "./network-checks.ts";
import { offerChecks } from "./offers.ts";
import { chooseRootDisk } from "./root-disk.ts";
import type { Caller, Sts } from "./sts.ts";

export interface PreflightParts {
  readonly ec2: Ec2;
  readonly images: Images;
  readonly sts: Sts;
  readonly clock: Clock;
  /** The AWS account that the credentials must belong to, or null if any will do. */
  readonly account: string | null;
}

/** What DryRun answers when the call would be permitted (HTTP 412). */
const permittedCode = "DryRunOperation";
/** AWS refuses signatures only when the clock is five minutes off, but certificates and leases tolerate less. */
const skewMaxMs = 60_000;
const policyHint = "docs/guides/providers/aws.md has the policy";

export async function preflight(
  parts: PreflightParts,
  region: string,
  machine: PreflightMachine,
  signal: AbortSignal,
  { machines = [machine], count = 1, nodePort = 7400, range, makes }: Partial<PreflightRequest<PreflightMachine>>,
): Promise<readonly PreflightCheck[]> {
  const { ec2, images, sts, clock, account } = parts;
  const catalogue = makeCatalogue(ec2.client);
  const wanted = { region, machines, count, nodePort, range, makes };
  const accepted = "the credentials are accepted";
  const caller = await sts.caller(signal).catch(authAsText);
  if (typeof caller === "string") return [refused(accepted, caller, "`aws sts get-caller-identity` asks the same")];
  const callerChecks = [
    passed(accepted, `${caller.arn} of account ${caller.account}`),
    ...accountCheck(caller, account),
    skewCheck(caller, clock.now()),
  ];
  // If the image does not resolve, the dry run gets the configured name. `offerChecks` checks the image by itself.
  const ami = await images.resolve(machine.image, machine.size, signal).catch(refusalAsNull);
  const rootDisk = ami === null ? null : await chooseRootDisk(ec2, ami, machine.diskGiB, signal).catch(refusalAsNull);
  // A dry run always answers with an error, even when it is permitted. `asked` turns a missing permission to read into a warning.
  const [create, offers, networks] = await Promise.all([
    ec2
      .dryRun({ ...dryRunRequest(machine, ami ?? machine.image), rootDisk: rootDisk ?? undefined }, signal)
      .then(() => ({ kind: "unfit", words: "the dry run was carried out" }) as const, classifyFailure),
    asked("the instance type", () => offerChecks({ ...parts, catalogue }, wanted, signal)),
    asked("the network", () => networkChecks(catalogue, wanted, signal)),
  ]);
  return [
    ...callerChecks,
    ...createChecks(create, [...offers, ...networks]),
    ...offers,
    ...networks,
    passed("the quota", "EC2 does not tell it beforehand; a refusal (VcpuLimitExceeded) names it"),
  ];
}

/** A dry run that fails on a bad request says nothing about permissions. It is left out if another check has failed, which names the cause. */
function createChecks(create: Outcome, others: readonly PreflightCheck[]): readonly PreflightCheck[] {
  const check = "the credentials may create";
  if (create.kind === "permitted") return [passed(check, create.words)];
  if (create.kind === "forbidden") return [refused(check, create.words, policyHint)];
  if (others.some(({ ok }) => !ok)) return [];
  return [refused("the dry run", create.words, "the vendor refuses the machine as the cluster file has it")];
}

const accountCheck = (caller: Caller, account: string | null): readonly PreflightCheck[] => {
  if (account === null) return [];
  if (caller.account === account) return [passed("the account", account)];
  const hint = "[aws] profile, or other credentials; [aws] account says where the cluster may be";
  return [refused("the account", `${caller.account}, and it must be ${account}`, hint)];
};

function skewCheck({ theirTime }: Caller, now: number): PreflightCheck {
  const check = "the clocks agree";
  if (theirTime === null) return passed(check, "the vendor did not tell the time");
  const seconds = Math.round((now - theirTime) / 1000);
  const detail = `ours is ${Math.abs(seconds)} s ${seconds < 0 ? "behind" : "ahead"}`;
  if (Math.abs(now - theirTime) <= skewMaxMs) return passed(check, detail);
  return refused(check, detail, "set this computer's clock: signatures are refused");
}

const dryRunRequest = (machine: PreflightMachine, image: string): RunInstance => ({
  token: "preflight",
  size: machine.size,
  image,
  subnet: machine.networks?.[0] ?? null,
  zone: machine.zone ?? null,
  publicIp: machine.publicIp ?? false,
  securityGroups: machine.firewalls ?? [],
  sshKey: machine.sshKeys?.[0] ?? null,
  placementGroup: machine.placementGroup ?? null,
  spot: machine.spot ?? false,
  identity: machine.identity ?? null,
  name: "preflight",
  labels: {},
});

const authAsText = (failure: unknown): string => {
  if (failedAs(failure, "Auth")) return failure.error.message;
  throw failure;
};

/** Null if AWS says that the thing does not exist or may not be read. Any other failure is thrown again. */
const refusalAsNull = (failure: unknown): null => {
  if (failedAs(failure, "Invalid") || failedAs(failure, "NotFound") || failedAs(failure, "Auth")) return null;
  throw failure;
};

/** The result of the dry run. It is "unfit" if AWS objected to the request itself, and so did not judge the permissions. */
interface Outcome {
  readonly kind: "permitted" | "forbidden" | "unfit";
  /** AWS's code or message, for the check's detail. */
  readonly words: string;
}

function classifyFailure(failure: unknown): Outcome {
  if (!(failure instanceof CloudFailure)) throw failure;
  const { _tag: tag, code = "", message } = failure.error;
  if (tag === "Transient" || tag === "Throttled") throw failure;
  if (code === permittedCode) return { kind: "permitted", words: code };
  return tag === "Auth" ? { kind: "forbidden", words: message } : { kind: "unfit", words: `${code}: ${message}` };
}
