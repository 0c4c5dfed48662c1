// Manual corrections of a person's identity.
import { refresh, write } from "@/api";
import { IdentityService } from "@/api/gen/tagma/identity/v1/identity_service_pb";

export interface Correction {
  kind: "unbind" | "unmerge" | "lift";
  /** The identifier or OneID that it concerns. */
  name: string;
  apply(): Promise<unknown>;
}

export const unbind = (type: string, value: string): Correction => ({
  kind: "unbind",
  name: `${type} ${value}`,
  apply: () => write(IdentityService.method.unbind, { identifier: `${type}:${value}` }),
});

export const unmerge = (oneid: bigint): Correction => ({
  kind: "unmerge",
  name: String(oneid),
  async apply() {
    const response = await write(IdentityService.method.unmerge, { person: `oneid:${oneid}` });
    refresh(response.landedLogIndex);
  },
});

export const lift = (oneid: bigint, other: bigint): Correction => ({
  kind: "lift",
  name: String(other),
  apply: () =>
    write(IdentityService.method.lift, { person: `oneid:${oneid}`, otherPerson: `oneid:${other}` }),
});

/** Returns the survivor, once the read point includes the moved rows. */
export async function merge(oneid: bigint, other: bigint): Promise<bigint> {
  const request = { person: `oneid:${oneid}`, otherPerson: `oneid:${other}` };
  const response = await write(IdentityService.method.merge, request);
  refresh(response.landedLogIndex);
  return response.survivorOneid;
}
