/** A desired instance, in the form of the vendor's API. */
import { value as reveal } from "effect/Redacted";
import { bookedLabels, cloudSpecFault, instanceName } from "../contract/derivation.ts";
import type { CloudFailure } from "../contract/failure.ts";
import type { InstanceSpec, MachineSpec } from "../contract/provider.ts";
import type { InsertInstance } from "./compute-api.ts";
import { fault } from "./failure.ts";
import { canMigrate, diskTypeFor } from "./series.ts";
import { regionOf } from "./zones.ts";

/** The vendor's limit of one value in an instance's metadata. */
const userDataBytesMax = 256 * 1024;

export interface DesiredInstance {
  readonly zone: string;
  readonly body: InsertInstance;
}

export interface InstancePlace {
  readonly cluster: string;
  readonly region: string;
  /** The cluster's zones. The first is used if the spec names none. */
  readonly zones: readonly string[];
}

/** Throws Invalid, before anything is asked of the vendor. */
export function buildDesiredInstance(place: InstancePlace, project: string, spec: InstanceSpec, op: string): DesiredInstance {
  const invalid = (message: string): CloudFailure => fault({ _tag: "Invalid", op, message });
  if (spec.key.cluster !== place.cluster) throw invalid(`this provider serves ${place.cluster}, not ${spec.key.cluster}`);
  const wrong = cloudSpecFault(spec, userDataBytesMax);
  if (wrong !== null || spec.machine === undefined) throw invalid(wrong ?? "no machine");
  const { machine } = spec;
  const name = instanceName(spec.key);
  if (!/^[a-z](?:[-a-z0-9]{0,61}[a-z0-9])?$/.test(name)) throw invalid(`${name} is no name of an instance on GCP`);
  const zone = machine.zone ?? place.zones[0];
  if (zone === undefined || regionOf(zone) !== place.region) throw invalid(`${zone ?? "none"} is no zone of ${place.region}`);
  const misfit = machineFault(machine);
  if (misfit !== null) throw invalid(misfit);
  // Firewall rules on GCP find their machines by network tags.
  const { firewalls: tags, identity } = machine;
  return {
    zone,
    body: {
      name,
      machineType: `zones/${zone}/machineTypes/${machine.size}`,
      // The caller's labels, and those in which the provider records the attempt, the request's digest and the port.
      labels: bookedLabels(spec),
      metadata: { items: [{ key: "user-data", value: reveal(spec.userData) }, ...sshItem(machine.sshKeys)] },
      disks: [
        {
          boot: true,
          autoDelete: true,
          initializeParams: {
            sourceImage: imagePath(machine.image, project),
            diskType: `zones/${zone}/diskTypes/${machine.diskType ?? diskTypeFor(machine.size)}`,
            // A disk that is left over is found by the same labels.
            labels: spec.labels,
          },
        },
      ],
      networkInterfaces: [buildNetworkInterface(machine, place.region)],
      ...(tags.length === 0 ? {} : { tags: { items: tags } }),
      ...(identity === undefined ? {} : { serviceAccounts: [{ email: identity, scopes: [fullScope] }] }),
      ...buildScheduling(machine),
      ...(machine.placementGroup === undefined ? {} : { resourcePolicies: [policyPath(machine.placementGroup, place.region)] }),
    },
  };
}

function buildScheduling({ size, spot }: MachineSpec): Pick<InsertInstance, "scheduling"> {
  const maintenance = canMigrate(size) ? undefined : ({ onHostMaintenance: "TERMINATE" } as const);
  if (spot === true) return { scheduling: { ...maintenance, provisioningModel: "SPOT", instanceTerminationAction: "STOP" } };
  return maintenance === undefined ? {} : { scheduling: maintenance };
}

/** The widest access scope, so that the service account's roles alone decide what the machine may do. */
const fullScope = "https://www.googleapis.com/auth/cloud-platform";

const namePattern = /^[a-z](?:[-a-z0-9]{0,61}[a-z0-9])?$/;
const pathPattern = /^[a-z0-9][a-z0-9.:-]*(?:\/[A-Za-z0-9][A-Za-z0-9._:-]*)+$/;

function machineFault({ size, image, networks, firewalls, sshKeys, placementGroup, diskType }: MachineSpec): string | null {
  if (!/^[a-z][a-z0-9-]{1,62}$/.test(size)) return `${JSON.stringify(size)} is no machine type`;
  if (!namePattern.test(image) && !pathPattern.test(image))
    return `${JSON.stringify(image)} is no image: say project/family or a path`;
  if (networks.length > 1) return `one network or subnet at most: ${networks.join(", ")}`;
  const strange = networks.find((one) => !namePattern.test(one) && !pathPattern.test(one));
  if (strange !== undefined) return `${JSON.stringify(strange)} is no subnet`;
  const tag = firewalls.find((one) => !namePattern.test(one));
  if (tag !== undefined) return `${JSON.stringify(tag)} is no network tag; firewall rules on GCP find their machines by tags`;
  const key = sshKeys.find((one) => !/^[a-z_][a-z0-9_-]{0,31}:(ssh|ecdsa|sk)-[^\n]+$/.test(one));
  if (key !== undefined) return "an SSH key on GCP is a user's name, a colon and a public key";
  if (placementGroup !== undefined && !namePattern.test(placementGroup))
    return `${JSON.stringify(placementGroup)} is no placement policy`;
  if (diskType !== undefined && !namePattern.test(diskType)) return `${JSON.stringify(diskType)} is no kind of disk`;
  return null;
}

const sshItem = (keys: readonly string[]) => (keys.length === 0 ? [] : [{ key: "ssh-keys", value: keys.join("\n") }]);

/**
 * An image as people say it: "project/family" is the newest of a family, as "ubuntu-os-cloud/ubuntu-2404-lts-amd64"; a name alone is
 * an image of the cluster's own project; what begins with "projects/" is taken as it is.
 */
export function imagePath(image: string, project: string): string {
  if (image.startsWith("projects/")) return image;
  const [owner, family, ...rest] = image.split("/");
  if (family !== undefined && owner !== undefined && rest.length === 0) return `projects/${owner}/global/images/family/${family}`;
  return `projects/${project}/global/images/${image.replace(/^global\/images\//, "")}`;
}

/** A name alone is a subnet; a path says itself whether it is a network or a subnet. With none it is the default network. */
function buildNetworkInterface({ networks, publicIp }: MachineSpec, region: string): InsertInstance["networkInterfaces"][number] {
  const [given] = networks;
  const outside = publicIp ? { accessConfigs: [{ name: "External NAT", type: "ONE_TO_ONE_NAT" } as const] } : {};
  if (given === undefined) return { network: "global/networks/default", ...outside };
  if (/(^|\/)networks\//.test(given)) return { network: given, ...outside };
  return { subnetwork: given.includes("/") ? given : `regions/${region}/subnetworks/${given}`, ...outside };
}

const policyPath = (name: string, region: string): string => `regions/${region}/resourcePolicies/${name}`;
