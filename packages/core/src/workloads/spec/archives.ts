/** Which artifacts are unpacked into the working folder. */
import type { Template } from "./spec.ts";

/** The file name of a packed folder ends so. */
export const packedFolderEnding = ".folder.tar";

export const ignoreFile = ".aetherignore";
/** Of a folder that is packed. They hold history and passwords, and everyone who may read an artifact would get them. */
export const leftOutByDefault = [".git", ".hg", ".svn", ".env", ".env.*", ".DS_Store", ignoreFile];

export const isPackedFolder = (name: string): boolean => name.endsWith(packedFolderEnding);

/** By name, because a jar, a wheel and a zipapp are zip files too, and run as they are. */
export const isArchive = (name: string): boolean => /\.(?:tar|tar\.gz|tgz|tar\.zst|tzst|zip)$/i.test(name);

export const noCommandFault = (archive: string) => ({
  message: `${isPackedFolder(archive) ? "the artifact is a folder" : `${archive} is an archive`}, and no command says what in it to run`,
  hint: 'for example: command = ["python3", "app.py"], or command = ["bin/start"]',
});

/** Why no node could start it, as far as the artifact's name tells. `unpack` is that of its file. */
export const findCommandFault = ({ artifact, command }: Template, unpack: boolean | undefined) =>
  artifact !== undefined && command.length === 0 && isArchive(artifact.name) && unpack !== false
    ? noCommandFault(artifact.name)
    : undefined;

const handlesArchives = /\b(?:tar|bsdtar|unzip|tarfile|zipfile)\b|\.(?:tgz|tzst|zip)\b/i;

/**
 * When the file does not say. A workload may unpack or run its archive itself, and `unzip` would stop at files that are there already.
 * Such a workload names the archive somewhere, or its command has the tool.
 */
export function unpacksByDefault({ artifact, command, init, environment, files }: Template): boolean {
  if (artifact === undefined || command.length === 0 || !isArchive(artifact.name)) return false;
  if (isPackedFolder(artifact.name)) return true;
  const scripts = files.filter(({ path, content }) => path.endsWith(".sh") || content.startsWith("#!"));
  const code = [...command, ...(init?.command ?? []), ...scripts.map(({ content }) => content)];
  const texts = [...Object.values(environment), ...files.map(({ content }) => content)];
  return !code.some((text) => handlesArchives.test(text)) && !texts.some((text) => text.includes(artifact.name));
}
