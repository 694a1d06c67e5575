/**
 * What machines cost, for an estimate: the vendor's own prices where its API tells them, else list prices of common sizes, as the vendors'
 * public price pages showed them in early 2025. Prices differ by region and leave out traffic, taxes and discounts. What is on neither
 * is unknown.
 */
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import type { CloudName, CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { attempt } from "../../base/provider/provider-call.ts";
import { diskDefaultGiB } from "@aether/core/internal/config/cloud-sections";

interface PriceList {
  readonly currency: "EUR" | "USD";
  /** The region of these prices. Other regions are mostly dearer, by up to a third. */
  readonly region: string;
  readonly source: string;
  /** The hourly price of a public IPv4 address. */
  readonly address: number;
  /** The monthly price of one GiB of the kind of disk that Aether orders by default. */
  readonly diskGiB: number;
  /** The hourly price of a load balancer, without its traffic. */
  readonly loadBalancer: number;
  /** The hourly price of a machine, by its size in lower case. */
  readonly hourly: Readonly<Record<string, number>>;
}

/** When the lists below were true, as far as known. */
export const pricesAsOf = "early 2025";

const lists: Readonly<Record<Exclude<CloudName, "hetzner">, PriceList>> = {
  aws: {
    currency: "USD",
    region: "us-east-1",
    source: "aws.amazon.com/ec2/pricing/on-demand",
    diskGiB: 0.08,
    loadBalancer: 0.0225,
    address: 0.005,
    hourly: {
      "t3.small": 0.0208,
      "t3.medium": 0.0416,
      "t3.large": 0.0832,
      "t4g.small": 0.0168,
      "t4g.medium": 0.0336,
      "m5.large": 0.096,
      "m6i.large": 0.096,
      "m6a.large": 0.0864,
      "m7g.large": 0.0816,
      "m7i.large": 0.1008,
    },
  },
  gcp: {
    currency: "USD",
    region: "us-central1",
    source: "cloud.google.com/compute/vm-instance-pricing",
    diskGiB: 0.1,
    loadBalancer: 0.025,
    address: 0.005,
    hourly: {
      "e2-small": 0.01675,
      "e2-medium": 0.0335,
      "e2-standard-2": 0.067,
      "e2-standard-4": 0.134,
      "n2-standard-2": 0.0971,
    },
  },
  azure: {
    currency: "USD",
    region: "eastus",
    source: "azure.microsoft.com/pricing/details/virtual-machines",
    diskGiB: 0.075,
    loadBalancer: 0.03,
    address: 0.005,
    hourly: {
      standard_b2s: 0.0416,
      standard_b2ms: 0.0832,
      standard_b2s_v2: 0.0832,
      standard_d2s_v3: 0.096,
      standard_d2s_v5: 0.096,
      standard_d4s_v5: 0.192,
    },
  },
};

export interface Estimate {
  readonly currency: "EUR" | "USD";
  /** The hourly price of one machine and its public address; null if it is not in the list. */
  readonly hourly: number | null;
  /** What it rests on, in words. */
  readonly basis: string;
}

/** Where and how large a machine is. */
export interface Priced {
  readonly size: string;
  readonly zone: string;
  readonly publicIp: boolean;
}

/** Asks the vendor for its prices once, and returns an estimator. It uses the lists above if `cloud` is null or the vendor does not tell. */
export async function fetchEstimates(provider: CloudName, cloud: CloudProvider | null): Promise<(machine: Priced) => Estimate> {
  const asked = cloud?.prices === undefined ? null : await attempt(cloud.prices);
  if (asked === null || !("done" in asked)) return ({ size, publicIp }) => estimateFor(provider, size, publicIp);
  const { currency, hourly } = asked.done;
  return ({ size, zone }) => {
    const price = hourly(size, zone);
    const basis = `the vendor's price in ${zone} now; without public addresses, traffic and taxes`;
    return { currency, hourly: price, basis: price === null ? `${size} is not sold in ${zone}` : basis };
  };
}

/** The estimate from the lists above. Hetzner has no list: its prices come only from its API. */
export function estimateFor(provider: CloudName, size: string, publicIp: boolean): Estimate {
  if (provider === "hetzner")
    return { currency: "EUR", hourly: null, basis: "the vendor tells its prices to whoever has a token: HCLOUD_TOKEN" };
  const { currency, region, source, address, hourly } = lists[provider];
  const price = hourly[size.toLowerCase()];
  const basis = `list price in ${region} of ${pricesAsOf} (${source}); without disks, traffic and taxes`;
  if (price === undefined) return { currency, hourly: null, basis: `the price of ${size} is unknown` };
  return { currency, hourly: Math.round((price + (publicIp ? address : 0)) * 1e5) / 1e5, basis };
}

const hoursOfMonth = 730;

/** Prices are hourly, and null where they are unknown. */
export interface Extras {
  /** Of one machine. At Hetzner the type decides the size, and its price includes the disk. */
  readonly disk: { readonly sizeGiB: number | null; readonly hourly: number | null };
  readonly loadBalancerHourly: number | null;
}

/** What is billed beside machines and their addresses. */
export async function fetchExtras(settings: CloudSettings, cloud: CloudProvider | null): Promise<Extras> {
  if (settings.provider === "hetzner") {
    const asked = cloud?.prices === undefined ? null : await attempt(cloud.prices);
    const prices = asked !== null && "done" in asked ? asked.done : undefined;
    return {
      disk: { sizeGiB: prices?.diskGiB?.(settings.instanceType) ?? null, hourly: 0 },
      loadBalancerHourly: prices?.loadBalancerHourly?.(settings.region) ?? null,
    };
  }
  const list = lists[settings.provider];
  const sizeGiB = settings.diskGiB ?? diskDefaultGiB;
  const isListed = settings.gcp.disk_type === undefined || settings.gcp.disk_type === "pd-balanced";
  // Azure bills a disk as the next larger of its sizes, which are powers of two.
  const billedGiB = settings.provider === "azure" ? 2 ** Math.ceil(Math.log2(sizeGiB)) : sizeGiB;
  const hourly = isListed ? (billedGiB * list.diskGiB) / hoursOfMonth : null;
  return { disk: { sizeGiB, hourly }, loadBalancerHourly: list.loadBalancer };
}

export interface DiskPrice {
  readonly currency: "EUR" | "USD";
  /** Null if it is unknown. */
  readonly monthlyPerGiB: number | null;
  /** The size of the smallest disk. */
  readonly leastGiB: number;
}

/** Of the disks that hold volumes. */
export async function fetchDiskPrice({ provider, region }: CloudSettings, cloud: CloudProvider | null): Promise<DiskPrice> {
  const leastGiB = provider === "azure" ? 16 : 10;
  if (provider !== "hetzner") return { currency: lists[provider].currency, monthlyPerGiB: lists[provider].diskGiB, leastGiB };
  const asked = cloud?.prices === undefined ? null : await attempt(cloud.prices);
  const prices = asked !== null && "done" in asked ? asked.done : undefined;
  return { currency: prices?.currency ?? "EUR", monthlyPerGiB: prices?.volumeGiBMonthly?.(region) ?? null, leastGiB };
}

export const monthlyText = ({ currency, monthlyPerGiB }: DiskPrice, sizeGiB: number): string =>
  monthlyPerGiB === null
    ? "an unknown price"
    : `some ${(monthlyPerGiB * sizeGiB).toFixed(sizeGiB === 1 ? 3 : 2)} ${currency} a month`;

export const describeDiskPrice = (price: DiskPrice): string =>
  `on the vendor's disks, from ${price.leastGiB} GiB for each application with data, at ${monthlyText(price, 1)} for each GiB`;

/** "some 0.21 USD an hour, 153 USD a month", or that it is unknown. */
export function costText({ currency, hourly }: Pick<Estimate, "currency" | "hourly">, machines: number): string {
  if (hourly === null) return "unknown";
  const all = hourly * machines;
  return `some ${all.toFixed(all < 1 ? 3 : 2)} ${currency} an hour, ${(all * hoursOfMonth).toFixed(0)} ${currency} a month`;
}
