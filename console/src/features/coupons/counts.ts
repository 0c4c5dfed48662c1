// The table columns for the numbers of codes in pools and uploads.
import type { CouponCounts } from "@/api/gen/tagma/delivery/v1/coupon_service_pb";
import { useFormat } from "@/i18n/format";
import { useT } from "./texts";

const COUNTS = ["available", "issued", "expired", "withheld", "total"] as const;

interface Counted {
  counts?: CouponCounts;
}

/** Codes are withheld only after a restore, so that column appears only if one of `pools` has some. */
export function useCountColumns(pools: Counted[]) {
  const [t, f] = [useT(), useFormat()];
  const hasWithheld = pools.some(({ counts }) => counts?.withheld);
  return COUNTS.filter((key) => key !== "withheld" || hasWithheld).map((key) => ({
    key,
    header: t(key),
    align: "right" as const,
    cell: ({ counts }: Counted) => f.number(counts?.[key]),
  }));
}
