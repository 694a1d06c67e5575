/** Why a source did not give a secret. It never holds a value. */
export class SecretFault extends Error {
  /** The source may have it, and a later try may work. */
  readonly isOutage: boolean;

  constructor(message: string, isOutage = false) {
    super(message);
    this.isOutage = isOutage;
  }
}
