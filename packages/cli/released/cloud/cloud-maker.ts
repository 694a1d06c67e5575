export { makeCloudProvisioner as makeCloudMaker } from "../../src/cloud/cloud-provisioner.ts";
