// What to do after an upload: load the missing half of the data, and then use it.
import { Button, FileButton, Group } from "@mantine/core";
import { usePurchase } from "@/api/businessEvents";
import { useTables, useTags } from "@/api/catalog";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { Section } from "@/ui/Section";
import { mayCreateTags } from "../tags/access";
import { isLoadable } from "./mapping";
import { useT } from "./texts";

const STEPS = ["orders", "template", "rfm", "customers", "audience"] as const;

interface Props {
  table: string;
  /** Absent: no further upload is offered. */
  onFile?(file: File): void;
}

export function NextSteps({ table, onFile }: Props) {
  const [t, session] = [useT(), useSession()];
  const [tables, tags] = [useTables(), useTags()];
  const { purchase } = usePurchase();
  const isCurrent = !tables.isPlaceholderData && !tags.isPlaceholderData;
  const loaded = tables.data?.tables.find(({ name }) => name === table);
  if (!tables.data || !tags.data || !loaded || !isCurrent) return null;
  const orders = tables.data.tables.some(
    (one) => isLoadable(one) && one.time && one.kind !== "attributes",
  );
  const hasCustomers = tables.data.tables.some(({ kind }) => kind === "attributes");
  const needsLayers =
    purchase &&
    !tags.data.tags.some(({ concept, method }) => concept === "layer" || method === "rfm");
  const wanted = {
    orders: onFile && !orders && session.can("define"),
    template: needsLayers && session.can("define"),
    rfm: needsLayers && mayCreateTags(session),
    customers: onFile && !hasCustomers && session.can("define"),
    audience: session.can("count"),
  };
  const steps = STEPS.filter((one) => wanted[one]);
  if (!steps[0]) return null;
  const links = {
    template: paths.templates(),
    rfm: withFragment(paths.tagBuilder(), { template: "rfm" }),
    audience: paths.audienceBuilder(),
  };
  return (
    <Section title={t("next")} description={t(`nextHelp.${steps[0]}`)}>
      <Group gap="xs">
        {steps.map((step, index) => {
          const variant = index === 0 && purchase?.confirmed !== false ? "filled" : "default";
          return step === "orders" || step === "customers" ? (
            <FileButton key={step} onChange={(file) => file && onFile?.(file)}>
              {(props) => (
                <Button variant={variant} {...props}>
                  {t(`next.${step}`)}
                </Button>
              )}
            </FileButton>
          ) : (
            <Button key={step} variant={variant} component={Link} to={links[step]}>
              {t(`next.${step}`)}
            </Button>
          );
        })}
      </Group>
    </Section>
  );
}
