/**
 * A folder of a volume, held by its descriptor. A running container may replace any name in it by a link, and the agent is root. So each
 * name is opened relative to its folder, and no link is followed.
 */
import { constants, lstat, mkdir, open, type FileHandle } from "node:fs/promises";
import { errnoOf } from "@aether/system/internal/durable-file";

export const canSetOwners = (): boolean => process.getuid?.() === 0;

/** For `catch`: an error with one of these codes becomes undefined. */
export const ifErrno =
  (...codes: readonly string[]) =>
  (error: unknown): undefined => {
    if (!codes.includes(errnoOf(error) ?? "")) throw error;
  };

export class OpenFolder {
  readonly handle: FileHandle;

  private constructor(handle: FileHandle) {
    this.handle = handle;
  }

  /** Rejects with ENOTDIR or ELOOP if the path's last step is a link. */
  static async use<T>(path: string | Buffer, work: (folder: OpenFolder) => Promise<T>): Promise<T> {
    const handle = await open(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    try {
      return await work(new OpenFolder(handle));
    } finally {
      await handle.close();
    }
  }

  /** A path for calls that follow no link in their last step. A name as a Buffer need not be UTF-8. */
  at = (name: string | Buffer): Buffer => Buffer.concat([Buffer.from(`/proc/self/fd/${this.handle.fd}/`), Buffer.from(name)]);

  inspect = (name: string | Buffer) => lstat(this.at(name)).catch(ifErrno("ENOENT"));

  /** `steps` lead to a folder below this one. With `makes`, a missing one is made, for the owner of the folder above it. */
  async below<T>(steps: readonly string[], makes: boolean, work: (folder: OpenFolder) => Promise<T>): Promise<T> {
    const [first, ...rest] = steps;
    if (first === undefined) return work(this);
    const isNew = makes && (await this.inspect(first)) === undefined;
    if (isNew) await mkdir(this.at(first));
    return OpenFolder.use(this.at(first), async (folder) => {
      if (isNew) await setAccess(folder.handle, await this.handle.stat(), 0o755);
      return folder.below(rest, makes, work);
    });
  }
}

/** The owner goes first, because changing it clears the set-id bits. */
export async function setAccess(handle: FileHandle, { uid, gid }: { uid: number; gid: number }, mode: number): Promise<void> {
  if (canSetOwners()) await handle.chown(uid, gid);
  await handle.chmod(mode & 0o7777);
}
