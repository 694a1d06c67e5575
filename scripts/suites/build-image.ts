/** Builds one system image ahead of the tests that boot it. If that fails, they try again and say why. */
import { debianGuestImage, debianGuestObstacle } from "../../packages/cli/src/bundles/testing/debian-guest.ts";
import { prebuildLab } from "../../packages/cli/src/metal/lab/testing/prebuild.ts";
import { labObstacle as machinesObstacle } from "../../packages/cli/src/metal/lab/testing/tutorial.ts";
import { cloudLabObstacle } from "../../packages/cloud/src/testing/hosts/clouds/cloud-lab.ts";
import { cloudRoot } from "../../packages/cloud/src/testing/hosts/clouds/machine-disk.ts";
import { containerRoot } from "../../packages/cloud/src/testing/hosts/container-hosts.ts";
import { debianRoot } from "../../packages/cloud/src/testing/hosts/debian-root.ts";
import { labObstacle } from "../../packages/cloud/src/testing/hosts/lab.ts";
import { packageSource } from "../../packages/cloud/src/testing/hosts/package-source.ts";
import {
  dockerDisk,
  drbdArchive,
  guestImage,
  guestObstacle,
  networkdArchive,
  openZfsArchive,
} from "../../packages/node/src/testing/guest/guest.ts";

const [image] = process.argv.slice(2);
if (image === "hosts" && labObstacle() === null) await debianRoot();
if ((image === "hosts" || image === "rented") && labObstacle() === null) await Promise.all([containerRoot(), packageSource()]);
if (image === "cloud" && cloudLabObstacle() === null) await Promise.all([cloudRoot(), packageSource()]);
if (image === "guest" && guestObstacle() === null) await Promise.all([guestImage(), dockerDisk()]);
if (image === "openzfs" && guestObstacle() === null) await openZfsArchive();
if (image === "drbd" && guestObstacle() === null) await Promise.all([guestImage(), drbdArchive(), networkdArchive()]);
if (image === "lab" && machinesObstacle() === null) await prebuildLab();
if (image === "debian" && debianGuestObstacle() === null) await Promise.all([debianRoot(), debianGuestImage()]);
if ((image === "apparmor" || image === "selinux") && debianGuestObstacle() === null)
  await Promise.all([containerRoot(), debianGuestImage(image)]);
