/** The settings of the component `rke2`. Its files are `release/PATH`, from RKE2's archive for /usr/local, and `images/NAME`. */
import { choice, dictionary, list, optional, record, text, type Shape, type TypeOf } from "../format/shape.ts";

export const rke2Modes = ["first-server", "server", "agent"] as const;
export type Rke2Mode = (typeof rke2Modes)[number];

export const rke2ServerUrl = {
  pattern: /^https:\/\/(?:[A-Za-z0-9.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\]):\d{1,5}$/,
  expected: "https://HOST:PORT, such as https://192.0.2.11:9345",
};

export const rke2Version = text(/^v\d+\.\d+\.\d+(?:-rc\d+)?\+rke2r\d+$/, "a version of RKE2, such as v1.35.3+rke2r3", 64);

const word = text(/^\P{Cc}*$/u, "one line of text, or a list of them", 4_096);
const words = list(word);
const value: Shape<string | readonly string[]> = {
  read: (one, ...rest) => (Array.isArray(one) ? words : word).read(one, ...rest),
};

/** RKE2 turns each value into a flag's text, so numbers and truth values are text here. */
export const rke2Config = dictionary(text(/^[a-z][a-z0-9-]*$/, "a key of RKE2's config.yaml", 64), value, 200);
export type Rke2Config = TypeOf<typeof rke2Config>;

export const rke2Settings = record({
  version: rke2Version,
  /** For a host that is given no input `rke2-mode`. */
  mode: optional(choice(...rke2Modes)),
  /** An agent gets only the keys that agents know. */
  config: rke2Config,
});
export type Rke2Settings = TypeOf<typeof rke2Settings>;
