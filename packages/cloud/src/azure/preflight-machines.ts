/**
 * The preflight checks of zones, sizes, quotas and images. Each gets its own verdict, and a refusal suggests what Azure has instead. A `Sku`
 * is Azure's record of one size. A lookup through `asked` ends as "found", "absent", or "unasked" if it is not permitted.
 */
import { asked, seen } from "../contract/asked.ts";
import { nearestNames, nearestOffers, sizeText } from "../contract/nearest-offer.ts";
import { withProcessors, distinct, passed, refused, warned } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { imageReference, zoneNumber } from "./create-body.ts";
import { readerHint, type Place } from "./preflight-parts.ts";
import type { Image, Sku } from "./shapes.ts";

export async function machineChecks(place: Place, signal: AbortSignal): Promise<readonly PreflightCheck[]> {
  const { api, machines, options } = place;
  const found = await asked(() => api.sizes(signal));
  if (found.kind === "unasked")
    return [warned("the size", `the sizes of ${options.region} may not be read: ${found.message}`, readerHint(place))];
  const all = found.kind === "found" ? found.value : [];
  if (all.length === 0) return [await regionCheck(place, signal)];
  const sizes = distinct(machines, ({ size }) => size);
  const zones = distinct(machines, ({ zone }) => zone);
  const validZones = zones.filter((zone) => isZone(zone, options.region, all));
  const skus = sizes.flatMap((size) => all.find(({ name }) => name === size) ?? []);
  const sold = skus.filter((sku) => barredBy(sku) === null);
  const [quotas, images] = await Promise.all([
    quotaChecks(place, sold, signal),
    Promise.all(distinct(machines, ({ image }) => image).map((image) => imageChecks(place, image, sold, signal))),
  ]);
  return [
    ...zones.map((zone) => zoneCheck(zone, options.region, all, sold, sizes)),
    ...sizes.map((size) => sizeCheck(place, size, sizes, validZones, all)),
    ...quotas,
    ...withProcessors(images.flat(), sold.map(architectureOf)),
  ];
}

/** The name of the check for an unknown region. It appears only as a refusal, so its presence tells that the region is wrong. */
export const theRegion = "the region";

async function regionCheck({ api, options }: Place, signal: AbortSignal): Promise<PreflightCheck> {
  const { region } = options;
  const names = (await seen(() => api.locations(signal))).map(({ name }) => name);
  const [nearest] = nearestNames(names, region);
  const hint =
    nearest === undefined ? "[cloud] region, as `az account list-locations` shows it" : `[cloud] region = "${nearest}"`;
  return refused(theRegion, `${region} has no virtual machines`, hint);
}

/** Why this subscription may not have the size in the region at all, or null. */
const barredBy = ({ restrictions = [] }: Sku): string | null => {
  const whole = restrictions.find(({ type }) => type === "Location");
  return whole === undefined ? null : (whole.reasonCode ?? "no reason given");
};

/** Numbers of the zones in which this subscription may have the size. */
const allowedZones = ({ restrictions = [], locationInfo = [] }: Sku): readonly string[] => {
  const barred = restrictions.flatMap(({ type, restrictionInfo }) => (type === "Zone" ? (restrictionInfo?.zones ?? []) : []));
  return locationInfo.flatMap(({ zones = [] }) => zones).filter((zone) => !barred.includes(zone));
};

/** The zones in which this subscription may have the size, sorted. Where there is none, the region stands for them. */
export async function listZones(
  api: Place["api"],
  region: string,
  size: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const sku = (await api.sizes(signal)).find(({ name }) => name === size);
  if (sku === undefined) return [];
  const zones = allowedZones(sku);
  return zones.length === 0 ? [region] : zones.toSorted();
}

/** Is it sold in the zone as a cluster file names it? A zone that is the region leaves the choice to the vendor. */
function isIn(sku: Sku, zone: string, region: string): boolean {
  const number = zoneNumber(zone, region);
  return number === null || allowedZones(sku).includes(number);
}

/** Whether the region has this zone, regardless of what this subscription may use in it. */
function isZone(zone: string, region: string, all: readonly Sku[]): boolean {
  const number = zoneNumber(zone, region);
  return number === null || numbersOf(all).includes(number);
}

const numbersOf = (all: readonly Sku[]): readonly string[] =>
  distinct(all, ({ locationInfo = [] }) => locationInfo.flatMap(({ zones = [] }) => zones)).toSorted();

function zoneCheck(
  zone: string,
  region: string,
  all: readonly Sku[],
  sold: readonly Sku[],
  sizes: readonly string[],
): PreflightCheck {
  const check = "the zone";
  const listed = (numbers: readonly string[]): string =>
    numbers.length === 0
      ? "leave [cloud] zones out: the region has none"
      : `[cloud] zones = [${numbers.map((one) => `"${one}"`).join(", ")}]`;
  if (!isZone(zone, region, all)) return refused(check, `${zone} is no zone of ${region}`, listed(numbersOf(all)));
  const number = zoneNumber(zone, region);
  const selling = distinct(sold, allowedZones).toSorted();
  // Where nothing is sold anywhere, the sizes are what is wrong.
  if (number === null || selling.length === 0 || selling.includes(number)) return passed(check, zone);
  return refused(check, `${zone} has none of ${sizes.join(", ")}`, listed(selling));
}

function sizeCheck(
  { options, machines }: Place,
  size: string,
  sizes: readonly string[],
  zones: readonly string[],
  all: readonly Sku[],
): PreflightCheck {
  const check = "the size";
  const { region } = options;
  const sku = all.find(({ name }) => name === size);
  const barred = sku === undefined ? null : barredBy(sku);
  const missing = zones.filter((zone) => sku === undefined || !isIn(sku, zone, region));
  const isMissingInEveryZone = zones.length > 0 && missing.length === zones.length;
  if (sku === undefined || barred !== null || isMissingInEveryZone) {
    const isForArm = /arm64/i.test(machines[0]?.image ?? "");
    const fitting = all.filter(
      (one) => barredBy(one) === null && (zones.length === 0 || zones.some((zone) => isIn(one, zone, region))),
    );
    const [nearest] = nearestOffers(listOffers(fitting, isForArm), estimateSize(size, sku));
    const whyRestricted =
      barred === null
        ? `is sold in none of the zones ${zones.join(", ")}`
        : `is not for this subscription in ${region} (${barred})`;
    const why = sku === undefined ? `is not sold in ${region}` : whyRestricted;
    const key = size === sizes[0] ? "instance_type" : "other_instance_types";
    if (nearest === undefined) return refused(check, `${size} ${why}`, `[cloud] ${key}, as \`az vm list-skus\` shows them`);
    const value = key === "instance_type" ? `"${nearest.name}"` : `["${nearest.name}"]`;
    return refused(
      check,
      `${size} ${why}; the nearest is ${nearest.name} with ${sizeText(nearest)}`,
      `[cloud] ${key} = ${value}`,
    );
  }
  const about = `${size}, ${sizeText(measuresOf(sku))}`;
  if (missing.length > 0)
    return warned(check, `${about}; not in zone ${missing.join(", ")}`, "nodes that begin there get another zone or size");
  return passed(check, about);
}

export const capability = ({ capabilities = [] }: Sku, wanted: string): string | undefined =>
  capabilities.find(({ name }) => name === wanted)?.value;

export const measuresOf = (sku: Sku) => ({
  cpus: Number(capability(sku, "vCPUs") ?? "1"),
  memoryMb: Number(capability(sku, "MemoryGB") ?? "1") * 1024,
});

const architectureOf = (sku: Sku): string => capability(sku, "CpuArchitectureType") ?? "x64";

const listOffers = (skus: readonly Sku[], isForArm: boolean) =>
  skus
    .filter((sku) => (architectureOf(sku) === "Arm64") === isForArm && Number(capability(sku, "GPUs") ?? "0") === 0)
    .map((sku) => ({ name: sku.name, ...measuresOf(sku) }));

/**
 * The CPUs and memory that a substitute should have. For an unknown size they are read from its name: "Standard_E4s_v9" has 4 CPUs, and the
 * letter E means 8 GB for each. A name of another form gives only a prefix, by which a small general size is preferred.
 */
function estimateSize(size: string, sku: Sku | undefined) {
  if (sku !== undefined) return { name: size, ...measuresOf(sku) };
  const [, family = "", count] = /^Standard_([A-Z]+)(\d{1,3})/.exec(size) ?? [];
  if (count === undefined) return { name: "Standard_D2s_v" };
  const gbOfCpu = { E: 8, F: 2 }[family[0] ?? ""] ?? 4;
  return { name: size, cpus: Number(count), memoryMb: Number(count) * gbOfCpu * 1024 };
}

/** Azure limits CPUs for each family of sizes, and for the region as a whole (the quota "cores"). Both are checked. */
async function quotaChecks(place: Place, skus: readonly Sku[], signal: AbortSignal): Promise<readonly PreflightCheck[]> {
  const { api, count, options } = place;
  if (skus.length === 0) return [];
  const usages = await asked(() => api.usages(signal));
  if (usages.kind !== "found") return [warned("quota", `it may not be read: ${usages.message}`, readerHint(place))];
  const rows = skus.flatMap((sku) =>
    [sku.family, "cores"].flatMap((wanted) => {
      const usage = usages.value.find(({ name }) => wanted !== undefined && name?.value?.toLowerCase() === wanted.toLowerCase());
      if (usage?.limit === undefined || usage.currentValue === undefined) return [];
      const left = usage.limit - usage.currentValue;
      const need = measuresOf(sku).cpus * count;
      const title = usage.name?.localizedValue ?? wanted ?? "";
      const detail = `${left} of ${usage.limit} left, ${need} needed`;
      return [{ title, isRegionTotal: wanted === "cores", detail, isShort: left < need }];
    }),
  );
  const hint = `ask for more: https://portal.azure.com, Quotas, Compute, ${options.region}`;
  const hasFamilyWithRoom = rows.some(({ isRegionTotal, isShort }) => !isRegionTotal && !isShort);
  return [...new Map(rows.map((row) => [`${row.title} ${row.detail}`, row])).values()].map(
    ({ title, detail, isShort, isRegionTotal }) => {
      const check = `quota: ${title}`;
      if (!isShort) return passed(check, detail);
      // A family without quota is no reason to stop where another size has some.
      return hasFamilyWithRoom && !isRegionTotal ? warned(check, detail, hint) : refused(check, detail, hint);
    },
  );
}

/** One verdict for each kind of processor that the sizes have: an image starts on one of them only. */
async function imageChecks(
  place: Place,
  image: string,
  skus: readonly Sku[],
  signal: AbortSignal,
): Promise<readonly PreflightCheck[]> {
  const { api, options } = place;
  const check = "the image";
  const reference = imageReference(image);
  if (reference === null) {
    const hint = '[cloud] image = "Canonical:ubuntu-24_04-lts:server:latest", or an id from /subscriptions/ on';
    return [refused(check, `${image} is neither publisher:offer:sku:version nor an id`, hint)];
  }
  const found = await asked(() => api.image(reference, signal));
  if (found.kind === "unasked") return [warned(check, `${image} may not be read: ${found.message}`, readerHint(place))];
  if (found.kind === "absent")
    return [refused(check, `there is no image ${image} in ${options.region}`, await imageHint(place, image, false, signal))];
  const { name, properties = {} } = found.value;
  if (properties.imageDeprecationStatus?.imageState === "Deprecated")
    return [refused(check, `${image} was withdrawn`, await imageHint(place, image, false, signal))];
  const { osDiskImage, storageProfile } = properties;
  const imageGiB = osDiskImage?.sizeInGb ?? storageProfile?.osDisk?.diskSizeGB ?? storageProfile?.osDiskImage?.sizeInGB ?? 0;
  if (place.machines.some((machine) => machine.image === image && (machine.diskGiB ?? imageGiB) < imageGiB))
    return [
      refused("the disk", `${image} has ${imageGiB} GiB, which is more than disk_size`, `disk_size = "${imageGiB}GiB", or more`),
    ];
  const about = image.endsWith(":latest") && name !== undefined ? `${image}, now ${name}` : image;
  const architectures = distinct(skus, architectureOf);
  if (architectures.length === 0) return [passed(check, about)];
  return Promise.all(
    architectures.map(async (architecture) => {
      const misfit = skus
        .filter((sku) => architectureOf(sku) === architecture)
        .map((sku) => findIncompatibility(found.value, sku))
        .find((one) => one !== null);
      if (misfit === undefined || misfit === null) return passed(check, `${about}, for ${architecture}`);
      return refused(check, `${image} ${misfit}`, await imageHint(place, image, architecture === "Arm64", signal));
    }),
  );
}

/** Why the size cannot boot the image, or null. An image that states neither its architecture nor its generation always fits. */
function findIncompatibility({ properties = {} }: Image, sku: Sku): string | null {
  const { architecture, hyperVGeneration: generation, features = [] } = properties;
  const size = sku.name;
  if (architecture !== undefined && architecture !== architectureOf(sku))
    return `is for ${architecture}, and ${size} has ${architectureOf(sku)}`;
  const generations = capability(sku, "HyperVGenerations");
  if (generation !== undefined && generations !== undefined && !generations.split(",").includes(generation))
    return `is of generation ${generation}, and ${size} starts only ${generations}`;
  const controllers = capability(sku, "DiskControllerTypes");
  const supported = features.find(({ name }) => name === "DiskControllerTypes")?.value ?? "SCSI";
  const isNvmeOnly = controllers !== undefined && !/scsi/i.test(controllers);
  return isNvmeOnly && generation !== undefined && !/nvme/i.test(supported)
    ? `cannot start from NVMe, and ${size} has nothing else`
    : null;
}

/** A hint that suggests the publisher's current image with the most similar name. */
async function imageHint({ api }: Place, image: string, isForArm: boolean, signal: AbortSignal): Promise<string> {
  const general = "[cloud] image, as `az vm image list --all` shows them";
  const reference = imageReference(image);
  if (reference === null || "id" in reference) return general;
  const { publisher, offer, sku } = reference;
  const offers = await seen(() => api.imageNames(publisher, null, signal));
  const [nearestOffer] = nearestNames(offers, offer);
  if (nearestOffer === undefined) return general;
  const skus = await seen(() => api.imageNames(publisher, nearestOffer, signal));
  const fitting = skus.filter((name) => /arm64/i.test(name) === isForArm && !/gen1/i.test(name));
  const [nearest] = nearestNames(fitting, sku);
  if (nearest === undefined) return general;
  // The publisher has no other that would do.
  if (nearest === sku && nearestOffer === offer) return "leave [cloud] image out: Ubuntu's is taken then";
  return `[cloud] image = "${publisher}:${nearestOffer}:${nearest}:latest"`;
}
