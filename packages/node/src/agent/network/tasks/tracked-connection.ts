/** A router's tracked connection, in the words of `conntrack --output save` and `--load-file` (conntrack(8)). */

export interface End {
  readonly host: string;
  readonly port: string;
}

export interface TrackedConnection {
  readonly protocol: string;
  readonly caller: End;
  /** What the caller has dialled. */
  readonly dialled: End;
  /** Where the router has led it. */
  readonly callee: End;
  /** The caller as the callee sees it. */
  readonly seenCaller: End;
  /** The options for its timeout, status and TCP state. */
  readonly state: string;
}

/** Undefined for anything but TCP and UDP. The line may come from another node, so only plain words are taken from it. */
export function parseConnection(line: string): TrackedConnection | undefined {
  const valueOf = (option: string): string => new RegExp(` ${option} ([\\w.,]+)(?: |$)`).exec(line)?.[1] ?? "";
  const endOf = (host: string, port: string): End => ({ host: valueOf(host), port: valueOf(port) });
  const protocol = valueOf("-p");
  if (protocol !== "tcp" && protocol !== "udp") return undefined;
  const state = ["-t", "-u", "--state"].flatMap((option) => (valueOf(option) === "" ? [] : `${option} ${valueOf(option)}`));
  return {
    protocol,
    caller: endOf("-s", "--sport"),
    dialled: endOf("-d", "--dport"),
    // An address that is translated has the second letter.
    callee: endOf("-[rg]", "--reply-port-src"),
    seenCaller: endOf("-[qn]", "--reply-port-dst"),
    state: state.join(" "),
  };
}

const endText = ({ host, port }: End): string => `${host}:${port}`;

export const isTranslated = ({ dialled, callee }: TrackedConnection): boolean => endText(dialled) !== endText(callee);

/** The kernel holds no two connections that share one of these. */
export const keysOf = ({ protocol, caller, dialled, callee, seenCaller }: TrackedConnection): readonly string[] => [
  `${protocol} ${endText(caller)} ${endText(dialled)}`,
  `${protocol} ${endText(callee)} ${endText(seenCaller)}`,
];

const originalOptions = ({ protocol, caller, dialled }: TrackedConnection): string =>
  `-s ${caller.host} -d ${dialled.host} -p ${protocol} --sport ${caller.port} --dport ${dialled.port}`;

export const renderDeletion = (connection: TrackedConnection): string => `-D ${originalOptions(connection)}`;

export function renderAddition(connection: TrackedConnection): string {
  const { caller, callee, seenCaller, state } = connection;
  const translations = [
    ...(isTranslated(connection) ? [`--dst-nat ${endText(callee)}`] : []),
    ...(endText(caller) === endText(seenCaller) ? [] : [`--src-nat ${endText(seenCaller)}`]),
  ];
  return ["-A", originalOptions(connection), state, ...translations].join(" ");
}
