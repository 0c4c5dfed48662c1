// Why a delivery, a campaign or one of its steps is paused or waits, as a sentence.

import { useRpc } from "@/api";
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";
import { CouponService } from "@/api/gen/tagma/delivery/v1/coupon_service_pb";
import { useT as useCouponsT } from "@/features/coupons/texts";
import { useMessageText } from "@/i18n/errors";
import { inOneLanguage } from "@/i18n/title";
import { Problem } from "./Badges";

interface Reported {
  problem: string;
  problemDetail?: Diagnostic;
}

const COUPON_PAUSES = ["coupons_empty", "coupons_expired", "coupons_withheld"] as const;

const couponPause = ({ problemDetail }: Reported) =>
  COUPON_PAUSES.find((id) => id === problemDetail?.id);

/** Returns a function that words one of `all`. A coupon pool is named by its title. */
export function useProblemText(all: readonly Reported[]) {
  const [t, messageText] = [useCouponsT(), useMessageText()];
  const request = all.some(couponPause) ? {} : undefined;
  const pools = useRpc(CouponService.method.listCouponPools, request).data?.pools;
  return (reported: Reported): string => {
    const { problem, problemDetail } = reported;
    const [id, name] = [couponPause(reported), problemDetail?.arguments.name];
    if (id)
      return t(id, {
        title: inOneLanguage(pools?.find((pool) => pool.name === name)?.title) || name,
      });
    return messageText(problem, problemDetail).replace(/^[a-z]/, (first) => first.toUpperCase());
  };
}

export function ReportedProblem({ of }: { of: Reported }) {
  return <Problem text={useProblemText([of])(of)} />;
}
