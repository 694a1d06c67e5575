/** What the labels of a proxy ask for, in a form that is the same for all proxies. */

export interface LabelledRoute {
  /** Undefined: every host. */
  readonly host: string | undefined;
  readonly path: string;
  readonly hasTls: boolean;
  /** Plain HTTP is served too, and not redirected. */
  readonly hasPlain: boolean;
  /** The proxy signs the certificate itself. */
  readonly isSelfSigned?: boolean;
  readonly stripsPrefix?: boolean;
  readonly allow?: readonly string[];
  /** Of the container. Undefined: the proxy would choose. */
  readonly port: number | undefined;
  readonly isHttpsPort: boolean;
}

export type Labels = ReadonlyMap<string, string>;

/**
 * `obstacle`: a label that no route can follow. The service then gets no route at all, because that label may guard a part of it, such as
 * /admin, which a wider route would open.
 */
export type Reading = { readonly routes: readonly LabelledRoute[] } | { readonly obstacle: string };
