// Tagma's mark and name.
import { Group, Text } from "@mantine/core";
import icon from "@/app/icon.svg";

export function Logo() {
  return (
    <Group gap={8} wrap="nowrap">
      <img src={icon} alt="" width={22} height={22} />
      <Text span fz="lg" fw={600} lts={-0.3}>
        Tagma
      </Text>
    </Group>
  );
}
