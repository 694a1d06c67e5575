/**
 * The part of a bucket that holds a cluster's backups. Nodes have the bucket's keys, so every object is encrypted with age, under a key
 * that comes from the cluster secret. The public half of that key is never shown or stored, so only a holder of the secret can write an
 * object that decrypts.
 */
import { hkdfSync } from "node:crypto";
import { Bucket, BucketRefusal, type ListedObject, type StreamedContent } from "@aether/cloud/internal/aws/s3-bucket";
import { bech32 } from "@scure/base";
import { Decrypter, Encrypter, identityToRecipient } from "age-encryption";
import { Refused, Unreachable } from "./remote-faults.ts";
import { type HttpRemote, unreachable } from "./smart-http.ts";

export interface BucketKeys {
  readonly accessKey: string;
  readonly secretKey: string;
  /** Null: the server is asked. */
  readonly region: string | null;
  /** It is derived from the cluster secret. Its id, in hex, is no secret. */
  readonly encryption: { readonly id: string; readonly key: Uint8Array };
}

/** Each has its own key. Otherwise a node could pass off an artifact, whose bytes an uploader has chosen, as a bundle. */
export type Content = "bundles" | "artifacts";

/** The cluster secret is long, and the CA's certificate lets anybody test a guess anyway. So the key's file needs no slow scrypt. */
const scryptWorkFactor = 12;

export class SealedBucket {
  /** For messages. */
  readonly where: string;
  readonly keyId: string;
  readonly #bucket: Bucket;
  readonly #key: Uint8Array;
  readonly #signal: AbortSignal;

  constructor(
    location: string,
    { encryption, ...keys }: BucketKeys,
    { env, signal, idleMs }: Pick<HttpRemote, "env" | "signal" | "idleMs">,
  ) {
    this.where = location;
    this.keyId = encryption.id;
    this.#bucket = new Bucket({ location, ...keys, env, signal, silenceMs: idleMs });
    this.#key = encryption.key;
    this.#signal = signal;
  }

  list(prefix: string): Promise<readonly ListedObject[]> {
    return Array.fromAsync(this.#classified(this.#bucket.list(prefix)));
  }

  async encrypt(content: Content, plain: AsyncIterable<Uint8Array>): Promise<AsyncIterable<Uint8Array>> {
    const encrypter = new Encrypter();
    encrypter.addRecipient(await identityToRecipient(this.#identity(content)));
    return encrypter.encrypt(ReadableStream.from(plain));
  }

  /** `encrypted` is a result of {@link encrypt}. */
  async put(path: string, encrypted: Uint8Array | StreamedContent): Promise<void> {
    await this.#bucket.put(path, encrypted).catch((error: unknown) => Promise.reject(this.#classify(error)));
  }

  /** Each piece is authentic, but only the end of the loop proves that the object is whole. */
  async *read(content: Content, { path, bytes }: ListedObject): AsyncIterable<Buffer> {
    const decrypter = new Decrypter();
    decrypter.addIdentity(this.#identity(content));
    const encrypted = this.#classified(this.#bucket.read(path, bytes));
    try {
      for await (const piece of await decrypter.decrypt(ReadableStream.from(encrypted)))
        yield Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
    } catch (cause) {
      if (cause instanceof Refused || cause instanceof Unreachable) throw cause;
      throw new Refused(`${path} is damaged, or somebody without the cluster secret has written it`, { cause });
    } finally {
      await encrypted.return(undefined);
    }
  }

  async remove(path: string): Promise<void> {
    await this.#bucket.remove(path).catch((error: unknown) => Promise.reject(this.#classify(error)));
  }

  /** Stores the bundles' key as a file for `age --identity`, so that they can be read without Aether. */
  async putKeyFile(clusterSecret: string): Promise<void> {
    const encrypter = new Encrypter();
    encrypter.setPassphrase(clusterSecret);
    encrypter.setScryptWorkFactor(scryptWorkFactor);
    await this.put(`key-${this.keyId}.age`, await encrypter.encrypt(`${this.#identity("bundles")}\n`));
  }

  #identity(content: Content): string {
    const scalar = new Uint8Array(hkdfSync("sha256", this.#key, "aether/bucket/v1", content, 32));
    return bech32.encodeFromBytes("AGE-SECRET-KEY-", scalar).toUpperCase();
  }

  async *#classified<T>(items: AsyncIterable<T>): AsyncGenerator<T> {
    try {
      yield* items;
    } catch (error) {
      throw this.#classify(error);
    }
  }

  /** Unreachable where a later try may work, and otherwise Refused. */
  #classify(cause: unknown): Error {
    if (!(cause instanceof BucketRefusal)) return unreachable({ where: this.where, signal: this.#signal }, cause);
    const isPassing = cause.status >= 500 || cause.status === 408 || cause.status === 429;
    return isPassing ? new Unreachable(cause.message, { cause }) : new Refused(cause.message, { cause });
  }
}
