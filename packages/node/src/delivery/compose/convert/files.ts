/** Secrets, configs, and the bound files and folders that are uploaded. Viewers can read artifacts, so credentials stay out of them. */
import { hash } from "node:crypto";
import { basename, join, relative, sep } from "node:path";
import { sopsFault } from "@aether/core/internal/kernel/text/sops-text";
import { secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import { child, entriesOf, isTrue, itemsOf, scalarText, textAt, type Node } from "../read/tree.ts";
import { secretName, withSecrets, type Conversion, type Table, type Take, type WantedSecret } from "./conversion.ts";
import { hideInConfig } from "./hidden-values.ts";

/** The lists of a service that show something in its container. */
export type Shown = Record<"files" | "assets" | "volumes" | "volume_mounts" | "mounts" | "tmpfs", Table[]>;

export const showNothing = (): Shown => ({ files: [], assets: [], volumes: [], volume_mounts: [], mounts: [], tmpfs: [] });

function showSecret(
  c: Conversion,
  shown: Shown,
  secret: WantedSecret,
  path: string,
  mode: string | undefined,
  origin: Node,
): void {
  const known = c.secrets.get(secret.name) ?? secret;
  if (known.file !== secret.file) c.note("refused", origin.place, `two files would be the secret ${secret.name}`, "rename one");
  c.secrets.set(secret.name, secret);
  shown.files.push({ path, content: `\${secrets:${secret.name}}`, mode });
}

/** A number is what YAML has made of `0440`. */
const modeOf = (node: Node | undefined): string | undefined =>
  typeof node?.value === "number" ? node.value.toString(8).padStart(3, "0") : scalarText(node)?.replace(/^0o/, "");

const decryptOrBind = "name a decrypted copy; or, if the program decrypts the file itself, bind it below volumes";

function isEncrypted({ computer }: Conversion, file: string): boolean {
  const text = computer.readText(file);
  return typeof text !== "string" && text.cause === sopsFault.message;
}

export function convertGrants(c: Conversion, take: Take, shown: Shown, application: string): void {
  for (const list of ["secrets", "configs"] as const)
    for (const entry of itemsOf(take(list))) {
      const field = c.open(entry, "granted");
      const name = scalarText(field("source")) ?? "";
      const path = scalarText(field("target")) ?? "";
      const mode = modeOf(field("mode"));
      const declared = child(child(c.project.root, list), name);
      if (declared === undefined) {
        c.note("refused", entry.place, `${name} is not among the ${list} at the top of the file`, "add it there");
        continue;
      }
      const source = c.open(declared, list.slice(0, -1));
      const file = scalarText(source("file"));
      const variable = scalarText(source("environment"));
      const content = scalarText(source("content"));
      const realName = scalarText(source("name"));
      const isMissing = file !== undefined && c.computer.inspect(file)?.isFolder !== false;
      // The file of a secret is seldom committed.
      const standIn = isMissing ? name : variable;
      if (list === "secrets" && standIn !== undefined && Object.hasOwn(c.project.secretVariables, standIn))
        showSecret(c, shown, { name: secretName(application, standIn) }, path, mode ?? "444", entry);
      else if (isMissing && list === "secrets" && c.computer.commit !== undefined)
        c.note(
          "refused",
          declared.place,
          `there is no file ${c.pathOf(file)}`,
          `aether secret set ${secretName(application, name)} -`,
        );
      else if (isMissing) c.note("refused", declared.place, `there is no file ${c.pathOf(file)}`, "make it, or correct the path");
      else if (file !== undefined && isEncrypted(c, file))
        c.note("refused", declared.place, `${c.pathOf(file)} is encrypted with SOPS`, decryptOrBind);
      else if (list === "secrets") {
        const own = isTrue(source("external")) ? (realName ?? name) : secretName(application, name);
        showSecret(c, shown, { name: own, file, variable }, path, mode ?? "444", entry);
      } else if (file !== undefined) showFile(c, shown, { file, path, mode, application }, entry);
      else {
        const text = content ?? c.project.variables[variable ?? ""];
        if (text === undefined)
          c.note("refused", declared.place, `the config ${name} has no content`, "set its variable, or name a file");
        const ofVariable = { ...declared, value: text ?? "", uses: [{ variable: variable ?? "", text: text ?? "", at: 0 }] };
        const written = hideInConfig(c, name, source("content") ?? ofVariable);
        const hasSecret = written !== withSecrets(text ?? "");
        shown.files.push({ path, content: written, mode: mode ?? (hasSecret ? "444" : undefined) });
      }
    }
}

interface OwnFile {
  readonly file: string;
  readonly path: string;
  readonly mode?: string | undefined;
  readonly application: string;
}

const envName = /^\.env(?:\.|$)|\.env$/;
/** Packing a folder leaves these out. */
const unpackedName = /^\.env(?:\.|$)/;
const keyStoreName = /\.(?:key|p12|pfx|jks)$/;
const keyName = /\.(?:key|pem|json)$|^id_|_key$/;

/** Such as `~/.aws` and `~/.kube/config`. */
const isPersonal = ({ computer, project }: Conversion, path: string): boolean =>
  path.startsWith(join(computer.home, sep) + ".") && !(path + sep).startsWith(project.folder + sep);

function readKey({ computer }: Conversion, file: string): string | undefined {
  const text = computer.readText(file);
  return typeof text === "string" && /-----BEGIN [A-Z ]*PRIVATE KEY/.test(text) ? text : undefined;
}

/** Its content. A larger one than a secret can be is a list of authorities. */
function readKeyStore({ computer }: Conversion, file: string): string | undefined {
  const survey = keyStoreName.test(file) ? computer.survey(file, { bytes: secretBytesMax, files: 1 }) : undefined;
  return typeof survey === "object" ? survey[0]?.head : undefined;
}

/** A bound file that becomes a secret, and so stays out of every volume. */
export const isSecretFile = (c: Conversion, file: string, path: string): boolean =>
  c.computer.inspect(file)?.isEmpty !== true &&
  ((readKey(c, file) ?? readKeyStore(c, file)) !== undefined ||
    listSecretFiles(c).includes(file) ||
    isPersonal(c, file) ||
    [file, path].some((each) => envName.test(basename(each))));

/** A seed is read, and if it has changed uploaded, at each deployment. */
const seedLimits = { bytes: 32 * 2 ** 20, files: 5_000 };
/** The files by which servers know their own folders: PostgreSQL, MySQL, MariaDB, MongoDB, LevelDB and RocksDB, LMDB, Lucene, Redis. */
const databaseName = /^(?:PG_VERSION|ibdata1|aria_log_control|WiredTiger|MANIFEST-\d+|data\.mdb|segments_\w+|.*\.(?:rdb|aof))$/;
/** SQLite, and Bolt's magic number after its page header. */
const beginsAsDatabase = (head: string): boolean =>
  head.startsWith("SQLite format 3\0") || head.startsWith("\xed\xda\x0c\xed", 16);
/** Traefik keeps its keys in JSON, without the lines of PEM. */
const privateKeyText = /-----BEGIN [A-Z ]*PRIVATE KEY|"PrivateKey"\s*:\s*"/;

/** Why a file or folder that is bound for writing must not become an artifact. Undefined if it may. */
export function whyNotUploaded(c: Conversion, source: string): string | undefined {
  if (isPersonal(c, source)) return "it is a hidden part of your home folder";
  const survey = c.computer.survey(source, seedLimits);
  if (survey === "unreadable") return "you cannot read all of it";
  if (survey === "large") return `it has more than ${seedLimits.bytes / 2 ** 20} MiB or ${seedLimits.files} files`;
  const secrets = listSecretFiles(c);
  for (const { file, head } of survey) {
    const name = basename(file);
    if (databaseName.test(name) || beginsAsDatabase(head)) return `${c.pathOf(file)} belongs to a database`;
    if (unpackedName.test(name)) continue;
    if (secrets.includes(file) || c.project.envFiles.has(file) || envName.test(name)) return `${c.pathOf(file)} holds secrets`;
    if (privateKeyText.test(head) || keyStoreName.test(name)) return `${c.pathOf(file)} holds a private key`;
  }
  return undefined;
}

/** As an asset, whose bytes nothing interprets; or as a secret, if it is a key, an env file or a personal one. */
export function showFile(c: Conversion, shown: Shown, { file, path, mode, application }: OwnFile, origin: Node): undefined {
  const found = c.computer.inspect(file);
  const key = readKey(c, file) ?? readKeyStore(c, file);
  if (found?.isEmpty === true) return void shown.files.push({ path, content: "", mode });
  const isPrivate = isSecretFile(c, file, path);
  const isCiphertext = isEncrypted(c, file);
  if (isCiphertext)
    c.note("changed", origin.place, `${c.pathOf(file)} is encrypted with SOPS, and stays so`, "the program must decrypt it");
  if (isCiphertext || !isPrivate) {
    shown.assets.push({ source: c.pathOf(file), path, mode: mode ?? (found?.isExecutable === true ? "755" : undefined) });
    return noteUpload(c, file, path, origin);
  }
  const title = relative(isPersonal(c, file) ? c.computer.home : c.project.folder, file).replace(/^[./\\]+/, "");
  // A deployment changes no secret. So a renewed key is another secret, which comes and goes with its certificate's release.
  const name = secretName(application, key === undefined ? title : `${title}-${hash("sha256", key).slice(0, 8)}`);
  // A program reads these also after it has changed its user.
  const isReadByAll = readKey(c, file) === undefined && (key !== undefined || listSecretFiles(c).includes(file));
  showSecret(c, shown, { name, file }, path, mode ?? (isReadByAll ? "444" : undefined), origin);
  c.note("secret", origin.place, `${c.pathOf(file)} becomes the secret ${name}`, "it is read-only in the container");
}

/** A folder with a private key and at most so many files, as one of certificates is, is shown file by file. */
const singleFilesMax = 8;

export function showFolder(c: Conversion, shown: Shown, { file: folder, path, application }: OwnFile, origin: Node): undefined {
  const refuse = (what: string) =>
    c.note(
      "refused",
      origin.place,
      `${what} would be uploaded with this folder`,
      "bind its files one by one, or move that out of it",
    );
  if (isPersonal(c, folder)) return refuse("your own credentials");
  const secrets = listSecretFiles(c);
  const files = c.computer.listFiles(folder);
  const isKey = (file: string): boolean => keyName.test(basename(file)) && readKey(c, file) !== undefined;
  const holdsValues = (file: string): boolean =>
    secrets.includes(file) || c.project.envFiles.has(file) || envName.test(basename(file));
  const arePlain = files.length <= singleFilesMax && files.every((file) => c.computer.inspect(file)?.isFolder === false);
  if (arePlain && files.some(isKey) && !files.some(holdsValues)) {
    for (const file of files)
      showFile(c, shown, { file, path: `${path}/${relative(folder, file).replaceAll(sep, "/")}`, application }, origin);
    return;
  }
  for (const file of files) {
    if (unpackedName.test(basename(file))) {
      if (basename(file) === ".env")
        c.note("changed", origin.place, `${c.pathOf(file)} is left out of this folder`, "bind it by itself");
    } else if (holdsValues(file)) refuse(`the values of ${c.pathOf(file)}`);
    else if (isKey(file)) refuse(`the private key ${c.pathOf(file)}`);
  }
  shown.assets.push({ source: c.pathOf(folder), path });
  noteUpload(c, folder, path, origin);
}

const listSecretFiles = ({ project }: Conversion) =>
  [...entriesOf(child(project.root, "secrets")).values()].map((secret) => textAt(secret, "file"));

const noteUpload = (c: Conversion, source: string, path: string, { place }: Node) =>
  c.note(
    "assumed",
    place,
    `${c.pathOf(source)} is uploaded, and read-only at ${path}; the cluster's viewers can read it`,
    "for data use a named volume, and for passwords secrets",
  );
