/** Something that an operator would not expect. Faults of one kind have the same `symptom`, whatever the application, the node or the time. */
export class Fault extends Error {
  readonly symptom: string;

  constructor(symptom: string, detail: string) {
    super(`${symptom}\n${detail}`);
    this.symptom = symptom
      .replaceAll(/\b(?:shop|blog|wiki|store|staging)\d*/g, "APP")
      .replaceAll(/\b[0-9a-f]{8,}\b|\d+/g, "N")
      .slice(0, 200);
  }
}
