export { trustSystemAuthorities } from "@aether/cloud/http/system-authorities";
