// What a send would take from coupon pools, with a warning if one has too few codes.

import { Alert, Text } from "@mantine/core";
import type { CouponNeed } from "@/api/gen/tagma/delivery/v1/delivery_service_pb";
import { useFormat } from "@/i18n/format";
import { inOneLanguage } from "@/i18n/title";
import { useCouponPools } from "./queries";
import { useT } from "./texts";

export function CouponNeeds({ needs }: { needs: CouponNeed[] }) {
  const [t, f, pools] = [useT(), useFormat(), useCouponPools().data?.pools];
  return needs.map(({ pool, needed, available }) => {
    const title = inOneLanguage(pools?.find(({ name }) => name === pool)?.title) || pool;
    const values = { title, needed: f.number(needed), available: f.number(available) };
    return needed > available ? (
      <Alert key={pool} role="status" color="yellow">
        {t("short", values)}
      </Alert>
    ) : (
      <Text key={pool} c="dimmed">
        {t("enough", values)}
      </Text>
    );
  });
}
