/**
 * The preflight checks of zones, machine types, images, disks and quotas. Each gets its own verdict, and a refusal suggests what Google has
 * instead. A lookup through `asked` ends as "found", "absent", or "unasked" if it is not permitted.
 */
import { diskDefaultGiB } from "@aether/core/internal/config/cloud-sections";
import { refuseSmallDisk } from "../contract/disk-check.ts";
import { nearestNames, nearestOffers, sizeText } from "../contract/nearest-offer.ts";
import { withProcessors, distinct, passed, refused, warned } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { asked, seen, type Asked } from "../contract/asked.ts";
import { diskTypeFor, refusesDisk, seriesOf } from "./series.ts";
import { roleHint, type Place, type WantedMachine } from "./preflight-parts.ts";
import { lastPart, type GcpImage, type MachineType, type RegionShape } from "./shapes.ts";
import { imagePath } from "./desired-instance.ts";
import { regionOf } from "./zones.ts";

type Region = typeof RegionShape.Type;

/** A machine type in a zone. */
interface Offer {
  readonly size: string;
  readonly zone: string;
  readonly type: Asked<MachineType>;
}

export async function machineChecks(place: Place, region: Region, signal: AbortSignal): Promise<readonly PreflightCheck[]> {
  const { api, machines } = place;
  const zones = distinct(machines, ({ zone }) => zone);
  const regionZones = region.zones?.map(lastPart) ?? zones;
  const sizes = distinct(machines, ({ size }) => size);
  const pairs = sizes.flatMap((size) => zones.filter((zone) => regionZones.includes(zone)).map((zone) => ({ size, zone })));
  const offers = await Promise.all(pairs.map(({ size, zone }) => findOffer(api, size, zone, signal)));
  const [types, images, disks] = await Promise.all([
    Promise.all(
      sizes.map((size) =>
        sizeCheck(
          place,
          offers.filter((offer) => offer.size === size),
          size,
          sizes,
          signal,
        ),
      ),
    ),
    Promise.all(distinct(machines, ({ image }) => image).map((image) => imageChecks(place, image, offers, signal))),
    Promise.all(distinct(machines, ({ diskType }) => diskType).map((type) => diskCheck(place, type, sizes, offers, signal))),
  ]);
  return [
    ...zones.map((zone) => zoneCheck(zone, regionZones, offers, sizes)),
    ...types,
    ...withProcessors(
      images.flat(),
      offers.flatMap(({ type }) => (type.kind === "found" ? (type.value.architecture ?? "X86_64") : [])),
    ),
    ...disks,
    ...quotaChecks(place, region, offers),
  ];
}

/** The zones of the region that sell the machine type, sorted. */
export async function listZones(
  api: Place["api"],
  region: string,
  size: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { zones = [] } = await api.region(region, signal);
  const names = zones.map(lastPart).filter((zone) => regionOf(zone) === region);
  const offers = await Promise.all(names.toSorted().map((zone) => findOffer(api, size, zone, signal)));
  return offers.filter(isSold).map(({ zone }) => zone);
}

async function findOffer(api: Place["api"], size: string, zone: string, signal: AbortSignal): Promise<Offer> {
  const type = await asked(() => api.machineType({ zone, name: size }, signal));
  return { size, zone, type: isWithdrawn(type) ? { kind: "absent", message: `${size} was withdrawn` } : type };
}

/** Whether a deprecation state means that the thing cannot be used any more. A "DEPRECATED" one still can. */
const isRetired = (state = "ACTIVE"): boolean => state === "OBSOLETE" || state === "DELETED";
const isWithdrawn = (type: Asked<MachineType>): boolean => type.kind === "found" && isRetired(type.value.deprecated?.state);
/** A type that may not be read counts as sold. */
const isSold = ({ type }: Offer): boolean => type.kind !== "absent";

function zoneCheck(
  zone: string,
  regionZones: readonly string[],
  offers: readonly Offer[],
  sizes: readonly string[],
): PreflightCheck {
  const check = "the zone";
  const listed = (zones: readonly string[]): string => `[cloud] zones = [${zones.map((one) => `"${one}"`).join(", ")}]`;
  if (!regionZones.includes(zone)) return refused(check, `${zone} is no zone of the region`, listed(regionZones.slice(0, 3)));
  const selling = distinct(offers.filter(isSold), (offer) => offer.zone);
  // Where nothing is sold anywhere, the sizes are what is wrong.
  if (selling.length === 0 || selling.includes(zone)) return passed(check, zone);
  return refused(check, `${zone} has none of ${sizes.join(", ")}`, listed(selling));
}

async function sizeCheck(
  place: Place,
  offers: readonly Offer[],
  size: string,
  sizes: readonly string[],
  signal: AbortSignal,
): Promise<PreflightCheck> {
  const check = "the machine type";
  const unasked = offers.find(({ type }) => type.kind === "unasked");
  if (unasked?.type.kind === "unasked") return warned(check, `${size}: it could not be asked: ${unasked.type.message}`, roleHint);
  const sold = offers.filter(isSold);
  const [type] = sold.flatMap((offer) => (offer.type.kind === "found" ? [offer.type.value] : []));
  if (type === undefined) {
    const key = size === sizes[0] ? "instance_type" : "other_instance_types";
    const nearest = await nearestType(place, offers[0]?.zone, size, signal);
    const detail = `${size} is sold in none of the zones`;
    if (nearest === null) return refused(check, detail, `[cloud] ${key}, as \`gcloud compute machine-types list\` shows them`);
    const value = key === "instance_type" ? `"${nearest.name}"` : `["${nearest.name}"]`;
    return refused(check, `${detail}; the nearest is ${nearest.name} with ${sizeText(nearest)}`, `[cloud] ${key} = ${value}`);
  }
  const isSized = type.guestCpus > 0 && type.memoryMb > 0;
  const about = isSized ? `${size}, ${sizeText({ cpus: type.guestCpus, memoryMb: type.memoryMb })}` : size;
  const missing = offers.filter((offer) => !isSold(offer)).map(({ zone }) => zone);
  if (missing.length > 0)
    return warned(check, `${about}; not in ${missing.join(", ")}`, "nodes that begin there get another zone or size");
  if (type.deprecated?.state !== undefined && type.deprecated.state !== "ACTIVE") {
    const { replacement } = type.deprecated;
    const hint =
      replacement === undefined ? "choose another for new clusters" : `the vendor's own replacement is ${lastPart(replacement)}`;
    return warned(check, `${about}; it will be withdrawn`, hint);
  }
  return passed(check, `${about}, in ${sold.map(({ zone }) => zone).join(", ")}`);
}

/** MB per vCPU, to estimate an unknown machine type from a name such as "n5-highmem-4". */
const memoryOfCpu: Readonly<Record<string, number>> = { standard: 4096, highmem: 8192, highcpu: 2048 };

async function nearestType({ api, machines }: Place, zone: string | undefined, size: string, signal: AbortSignal) {
  if (zone === undefined) return null;
  const [, kind = "", count] = /-(standard|highmem|highcpu)-(\d{1,3})\b/.exec(size) ?? [];
  const cpus = count === undefined ? undefined : Number(count);
  const isForArm = /arm64/.test(machines[0]?.image ?? "");
  const offers = (await seen(() => api.machineTypes(zone, signal)))
    .filter(({ deprecated, accelerators = [] }) => deprecated === undefined && accelerators.length === 0)
    .filter(({ architecture = "X86_64" }) => (architecture === "ARM64") === isForArm)
    .map(({ name, guestCpus, memoryMb }) => ({ name, cpus: guestCpus, memoryMb }));
  const wanted = cpus === undefined ? {} : { cpus, memoryMb: cpus * (memoryOfCpu[kind] ?? 4096) };
  // The cheapest series, where the name says nothing.
  return nearestOffers(offers, { name: cpus === undefined ? "e2" : size, ...wanted })[0] ?? null;
}

/** One verdict for each kind of processor that the sizes have: an image starts on one of them only. */
async function imageChecks(
  place: Place,
  image: string,
  offers: readonly Offer[],
  signal: AbortSignal,
): Promise<readonly PreflightCheck[]> {
  const { api, project } = place;
  const check = "the image";
  const found = await asked(() => api.image(imagePath(image, project), signal));
  if (found.kind === "unasked")
    return [warned(check, `${image} may not be read: ${found.message}`, "ask its owner for roles/compute.imageUser")];
  const types = offers.flatMap(({ type }) => (type.kind === "found" ? [type.value] : []));
  const architectures = distinct(types, ({ architecture }) => architecture ?? "X86_64");
  if (found.kind === "absent" || isRetired(found.value.deprecated?.state) || (found.value.status ?? "READY") !== "READY") {
    const hint = await imageHint(place, image, architectures[0], signal);
    return [refused(check, `there is no image ${image} that can be used`, hint)];
  }
  const smallDisk = refuseSmallDisk(place.machines, image, Number(found.value.diskSizeGb ?? 0));
  if (smallDisk !== null) return [smallDisk];
  const { name, architecture } = found.value;
  if (architecture === undefined || architectures.length === 0) return [passed(check, `${image}, now ${name}`)];
  return Promise.all(
    architectures.map(async (wanted) => {
      if (wanted === architecture) return passed(check, `${image}, now ${name}, for ${wanted}`);
      const size = types.find((type) => (type.architecture ?? "X86_64") === wanted)?.name ?? "";
      const detail = `${image} is for ${architecture}, and ${size} has ${wanted}`;
      return refused(check, detail, await imageHint(place, image, wanted, signal));
    }),
  );
}

async function imageHint({ api, project }: Place, image: string, architecture: string | undefined, signal: AbortSignal) {
  const [, owner = project] = /^projects\/([^/]+)\//.exec(imagePath(image, project)) ?? [];
  const images = await seen(() => api.images(owner, signal));
  const fits = ({ deprecated, architecture: own = "X86_64", family }: GcpImage): boolean =>
    deprecated === undefined && family !== undefined && (architecture === undefined || own === architecture);
  const families = [...new Set(images.filter(fits).map(({ family = "" }) => `${owner}/${family}`))];
  const [nearest] = nearestNames(families, image);
  return nearest === undefined
    ? '[cloud] image = "PROJECT/FAMILY", as `gcloud compute images list` shows them'
    : `[cloud] image = "${nearest}"`;
}

/** Checks a disk type that the cluster file names. Aether's default needs no check, because it is chosen to suit the machine type. */
async function diskCheck(
  { api }: Place,
  diskType: string,
  sizes: readonly string[],
  offers: readonly Offer[],
  signal: AbortSignal,
): Promise<PreflightCheck> {
  const check = "the disk type";
  const size = sizes.find((one) => refusesDisk(one, diskType));
  if (size !== undefined)
    return refused(check, `${size} does not start from ${diskType}`, `[gcp] disk_type = "${diskTypeFor(size)}"`);
  const [zone] = offers.map((offer) => offer.zone);
  const found = zone === undefined ? null : await asked(() => api.diskType({ zone, name: diskType }, signal));
  if (found?.kind !== "absent") return passed(check, diskType);
  return refused(check, `${diskType} is no kind of disk in ${zone ?? ""}`, `[gcp] disk_type = "${diskTypeFor(sizes[0] ?? "")}"`);
}

/** Processors are counted by series where the region has a limit for the series, and else together. */
function quotaChecks(
  { machines, count, project }: Place,
  { quotas = [] }: Region,
  offers: readonly Offer[],
): readonly PreflightCheck[] {
  const check = "the quotas";
  const hint = `ask for more: https://console.cloud.google.com/iam-admin/quotas?project=${project}`;
  const limitOf = (metric: string) => quotas.find((quota) => quota.metric === metric);
  const measure = (metric: string, need: number): { readonly text: string; readonly isShort: boolean } | null => {
    const quota = limitOf(metric);
    if (quota === undefined || Number.isNaN(quota.limit - quota.usage)) return null;
    const { limit, usage } = quota;
    return { text: `${metric} ${usage} of ${limit} used, ${need} more needed`, isShort: limit - usage < need };
  };
  const sizes = distinct(offers, ({ type }) => (type.kind === "found" ? type.value.name : undefined)).flatMap((size) => {
    const type = offers.find((offer) => offer.size === size)?.type;
    const cpus = type?.kind === "found" ? type.value.guestCpus : 1;
    const series = `${seriesOf(size).toUpperCase()}_CPUS`;
    return measure(limitOf(series) === undefined ? "CPUS" : series, cpus * count) ?? [];
  });
  const isPublic = machines.some(({ publicIp }) => publicIp);
  const addresses = isPublic ? measure("IN_USE_ADDRESSES", count) : null;
  const disks = measure("SSD_TOTAL_GB", ssdGiB(machines[0]) * count);
  const others = [measure("INSTANCES", count), addresses, disks?.isShort === true ? disks : null].flatMap((one) => one ?? []);
  const isSomeLeft = sizes.some(({ isShort }) => !isShort);
  const distinctSizes = [...new Map(sizes.map((one) => [one.text, one])).values()];
  // A size without quota is no reason to stop where another has some.
  const verdictOfShortSize = isSomeLeft ? warned : refused;
  return [
    ...distinctSizes.map(({ text, isShort }) => (isShort ? verdictOfShortSize(check, text, hint) : passed(check, text))),
    ...others.map(({ text, isShort }) => (isShort ? refused(check, text, hint) : passed(check, text))),
  ];
}

/** Balanced disks count toward the quota of SSDs too. */
function ssdGiB(machine: WantedMachine | undefined): number {
  if (machine === undefined) return 0;
  const { size, diskType = diskTypeFor(size), diskGiB = diskDefaultGiB } = machine;
  return diskType === "pd-balanced" || diskType === "pd-ssd" ? diskGiB : 0;
}
