/** Builds the Debian root of the hosts lab ahead of the tests, so that they neither wait for it nor share the disk with it. */
import { debianRoot } from "../packages/cloud/src/testing/hosts/debian-root.ts";
import { labObstacle } from "../packages/cloud/src/testing/hosts/lab.ts";

if (labObstacle() === null) await debianRoot();
