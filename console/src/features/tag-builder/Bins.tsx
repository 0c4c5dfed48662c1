// The tiers of an aggregate: ascending boundaries, each with a value.
import { ActionIcon, Button, TextInput } from "@mantine/core";
import { ArrowRight, Plus, X } from "lucide-react";
import { TokenInput } from "@/conditions/inputs/Token";
import classes from "./Builder.module.css";
import { type Bin, newBin } from "./form";
import { boundaryGap } from "./gaps";
import { useT } from "./texts";

export function Bins({ bins, onChange }: { bins: Bin[]; onChange(bins: Bin[]): void }) {
  const t = useT();
  return (
    <div className={classes.bins}>
      {bins.map((bin, index) => {
        const position = index + 1;
        const set = (part: Partial<Bin>) => onChange(bins.with(index, { ...bin, ...part }));
        const below = (
          <TokenInput
            type="number"
            label={t("bin.below", { position })}
            value={bin.below}
            invalid={Boolean(boundaryGap(bins, index))}
            onChange={(typed) => set({ below: typed })}
          />
        );
        const sentence =
          position === bins.length ? "bin.last" : index === 0 ? "bin.first" : "bin.middle";
        return (
          <div key={bin.id}>
            <span>{t.rich(sentence, { below, from: bins[index - 1]?.below || "…" })}</span>
            <ArrowRight size={14} color="var(--text-dimmed)" />
            <TextInput
              aria-label={t("bin.value", { position })}
              placeholder={t("layer.placeholder")}
              value={bin.value}
              onChange={({ target }) => set({ value: target.value })}
            />
            <ActionIcon
              aria-label={t("bin.remove", { position })}
              onClick={() => onChange(bins.length > 2 ? bins.toSpliced(index, 1) : [])}
            >
              <X size={14} />
            </ActionIcon>
          </div>
        );
      })}
      <Button
        variant="subtle"
        size="compact-sm"
        leftSection={<Plus size={14} />}
        onClick={() => onChange([...bins, newBin()])}
      >
        {t("bin.add")}
      </Button>
    </div>
  );
}
