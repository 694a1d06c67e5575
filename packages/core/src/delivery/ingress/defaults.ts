/** The settings of a new entrance. It loads no schemas, because the dashboard uses it too. */

interface Listeners {
  readonly address: string;
  readonly httpPort: number;
  readonly httpsPort: number;
}

type Defaults = Listeners & { readonly proxy: "auto" };

export const hostDefaults: Defaults = { address: "0.0.0.0", httpPort: 80, httpsPort: 443, proxy: "auto" };

/** The nodes of a local cluster share one computer and may lack root. Each gets its own loopback address, so that all can use the same ports. */
export function localSettingsBeside(others: readonly Listeners[]): Defaults {
  let last = 1;
  while (others.some(({ address }) => address === `127.0.0.${last}`)) last++;
  const { httpPort = 8_080, httpsPort = 8_443 } = others.find((other) => other.address.startsWith("127.")) ?? {};
  return { address: `127.0.0.${last}`, httpPort, httpsPort, proxy: "auto" };
}
