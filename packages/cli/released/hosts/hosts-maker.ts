export { makeHostsProvisioner as makeHostsMaker, preflightHosts, rollBack } from "../../src/hosts/hosts-provisioner.ts";
