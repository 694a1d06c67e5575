/** Which subjects have read each key. The keys are the ids of one table, or the keys of one index. */

/** Told which subjects must be reviewed again. */
export interface Marks {
  /** Something has changed under this id. It need not be the id of a subject. */
  own(id: string): void;
  reader(subject: string): void;
  all(): void;
}

/** More readers of one key are not told apart. It is above the number of instances that one node takes. */
export const readersMax = 1_024;
const allSubjects = Symbol("all subjects");

export class KeyReaders {
  /** Most keys have one reader, which needs no set. */
  readonly #readers = new Map<string, string | Set<string> | typeof allSubjects>();
  /** Whether subjects read under their own ids. That is the commonest read, and so it takes no memory. */
  isReadByOwnId = false;

  add(key: string, subject: string): void {
    if (key === subject) {
      this.isReadByOwnId = true;
      return;
    }
    const readers = this.#readers.get(key);
    if (readers === subject || readers === allSubjects) return;
    if (readers === undefined) this.#readers.set(key, subject);
    else if (typeof readers === "string") this.#readers.set(key, new Set([readers, subject]));
    else if (readers.add(subject).size > readersMax) this.#readers.set(key, allSubjects);
  }

  /** Marks the key's readers, and forgets them: a subject that still needs the key reads it again. */
  fire(key: string, marks: Marks): void {
    if (this.isReadByOwnId) marks.own(key);
    const readers = this.#readers.get(key);
    if (readers === undefined) return;
    this.#readers.delete(key);
    if (readers === allSubjects) marks.all();
    else if (typeof readers === "string") marks.reader(readers);
    else for (const subject of readers) marks.reader(subject);
  }
}
