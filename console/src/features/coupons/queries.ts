// The coupon pools, which the message editor needs too.
import { useRpc } from "@/api";
import { CouponService } from "@/api/gen/tagma/delivery/v1/coupon_service_pb";

/** With `refetchInterval`, in milliseconds, the counts follow running sends. */
export const useCouponPools = (refetchInterval?: number) =>
  useRpc(CouponService.method.listCouponPools, {}, { staleTime: 0, refetchInterval });
