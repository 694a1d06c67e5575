/** Where a backup is taken from: REPO[@COMMIT] of a command line. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { isBucketUrl } from "@aether/core/internal/config/backup-bucket";
import type { Remote } from "@aether/store/internal/git/remote";
import { readAuthorities } from "../pki/authority-file.ts";
import { usage } from "../terminal/failure.ts";
import { homePath } from "../terminal/text-file.ts";
import type { Shell } from "../terminal/shell.ts";
import { commitName } from "./commit-text.ts";

export interface BackupPlace {
  /** An absolute path of a bare repository, an https URL (http on this computer only), or a bucket's `s3:https://…`. */
  readonly repository: string;
  /** 4 to 40 hex digits, HEAD or main; null: the newest. */
  readonly commit: string | null;
}

/** A folder that holds `backup.git`, a member's data folder for instance, stands for that repository. Nothing is asked of a remote. */
export function parsePlace(text: string): BackupPlace {
  const at = text.lastIndexOf("@");
  const end = text.slice(at + 1);
  // A path that exists with its "@" is taken as a whole, and the "@" of user@host begins no commit.
  const splits = at > 0 && !end.includes("/") && !(isPath(text) && existsSync(resolveLocalPath(text)));
  const where = splits ? text.slice(0, at) : text;
  const commit = splits ? commitName(end) : null;
  if (where === "") throw usage("a repository is expected: REPO or REPO@COMMIT", "a path, or an https URL");
  if (isBucketUrl(where)) return { repository: checkedBucketUrl(where), commit };
  if (!isPath(where)) return { repository: checkedUrl(where), commit };
  const path = resolveLocalPath(where);
  const inside = join(path, "backup.git");
  return { repository: existsSync(join(inside, "HEAD")) ? inside : path, commit };
}

const isPath = (text: string): boolean => text.startsWith("file://") || !/^[a-z][a-z0-9+.-]*:\/\//i.test(text);
const resolveLocalPath = (text: string): string => (text.startsWith("file://") ? fileURLToPath(text) : resolve(homePath(text)));
export const isRemote = (repository: string): boolean => !repository.startsWith("/");

function checkedBucketUrl(text: string): string {
  if (/^s3:https?:\/\/[^/@]+\/\w[\w./-]*\/cluster\.[\w-]+$/.test(text) && URL.canParse(text.slice("s3:".length))) return text;
  throw usage(
    "that is no address of a cluster's backups in a bucket",
    "the repository of [volume_backup], followed by /cluster.NAME",
  );
}

function checkedUrl(text: string): string {
  const url = URL.parse(text);
  const isLocal = url?.protocol === "http:" && ["127.0.0.1", "[::1]", "localhost"].includes(url.hostname);
  if (url === null || (url.protocol !== "https:" && !isLocal)) {
    throw usage(`${text.split("@").at(-1)} is no repository that can be read`, "a path, or an https URL");
  }
  if (url.username !== "" || url.password !== "") {
    const hint = "leave it out of the URL, where others see it; set AETHER_BACKUP_TOKEN (and AETHER_BACKUP_USER) instead";
    throw usage("the repository's URL has a user or password in it", hint);
  }
  return text;
}

/** What a cluster file or a recovery file says of its own remote. For a bucket, user and token are the access key and the secret key. */
export interface KnownRemote {
  readonly remote: string | null;
  readonly remoteUser: string;
  readonly remoteToken: Redacted | null;
  readonly remoteCa: string | null;
  readonly remoteRegion?: string | undefined;
  /** Its secret decrypts the backups in a bucket. */
  readonly cluster?: { readonly name: string; readonly secret: Redacted };
}

/** How a repository on the network is asked. */
export type Access = Pick<Remote, "credentials" | "ca" | "bucketKeys">;

/**
 * The credentials and CA for a remote. AETHER_BACKUP_CA names a file of CA certificates; without it, the cluster file's CA serves for the
 * same remote.
 */
export async function accessTo(place: BackupPlace, shell: Pick<Shell, "env">, known: KnownRemote | null): Promise<Access> {
  if (isBucketUrl(place.repository)) return accessToBucket(place, shell, known);
  const file = shell.env["AETHER_BACKUP_CA"] ?? "";
  const ca = file === "" ? null : await readAuthorities(file, "AETHER_BACKUP_CA");
  const ours = known?.remote === place.repository ? known.remoteCa : null;
  return { credentials: credentialsFor(place, shell, known), ca: isRemote(place.repository) ? (ca ?? ours) : null };
}

async function accessToBucket(place: BackupPlace, shell: Pick<Shell, "env">, known: KnownRemote | null): Promise<Access> {
  if (known?.cluster === undefined)
    throw usage("the backups in a bucket are encrypted with the cluster secret", "give the recovery file: --recovery-file FILE");
  // A token without a user is that of a git server.
  const credentials = credentialsFor(place, shell.env["AETHER_BACKUP_USER"] === undefined ? { env: {} } : shell, known);
  if (credentials === null)
    throw usage(
      "the bucket's keys are missing",
      "set AETHER_BACKUP_USER to the access key, and AETHER_BACKUP_TOKEN to the secret key",
    );
  const { deriveCaKey } = await import("@aether/node/internal/base/pki/cluster-ca");
  const { bucketEncryptionOf, deriveSealingKey } = await import("@aether/node/internal/workloads/secrets/seal");
  const keys = {
    accessKey: credentials.user,
    secretKey: reveal(credentials.token),
    region: known.remote === place.repository ? (known.remoteRegion ?? null) : null,
    encryption: bucketEncryptionOf(deriveSealingKey(deriveCaKey(reveal(known.cluster.secret), known.cluster.name))),
  };
  return { credentials: null, bucketKeys: async () => keys };
}

/**
 * AETHER_BACKUP_TOKEN, with AETHER_BACKUP_USER or "git"; without it, those of the cluster file when it is the same remote. They are in no
 * message: a Redacted shows nothing.
 */
export function credentialsFor(place: BackupPlace, shell: Pick<Shell, "env">, known: KnownRemote | null) {
  if (!isRemote(place.repository)) return null;
  const token = shell.env["AETHER_BACKUP_TOKEN"] ?? "";
  if (token !== "") return { user: shell.env["AETHER_BACKUP_USER"] ?? "git", token: redact(token) };
  if (known === null || known.remoteToken === null || known.remote !== place.repository) return null;
  return { user: known.remoteUser, token: known.remoteToken };
}
