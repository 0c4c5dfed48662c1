#!/bin/sh
# Derives the data for the segment language examples from the clinic dataset (`tagma demo generate
# --out CLINIC`): an event stream and a staff list.
#
#   sh prepare.sh CLINIC OUT
#
# OUT/events contains the online views of the last three months and all store payments and refunds.
# OUT/staff.csv contains the member numbers that end in 00.
set -eu
clinic=$1
out=$2
mkdir -p "$out/events"
heading=at,event,project,amount,crm_id,phone,openid,unionid
columns='FNR == 1 { for (i = 1; i <= NF; i++) at[$i] = i; next }'

{
    echo "$heading"
    awk -F, -v OFS=, "$columns"'
        $at["event"] == "view" {
            print $at["event_time"], "view", $at["project"], "", "", "", $at["openid"], $at["unionid"]
        }' "$clinic"/miniapp_events/2026-0[456].csv
} > "$out/events/online.csv"

{
    echo "$heading"
    awk -F, -v OFS=, "$columns"'
        { event = $at["event"] == "treatment" ? "pay" : $at["event"] }
        event == "pay" || event == "refund" {
            print $at["visited_at"], event, $at["project"], $at["amount"], $at["crm_id"], $at["phone"], "", ""
        }' "$clinic"/visits/*.csv
} > "$out/events/shops.csv"

{
    echo crm_id
    awk -F, "$columns"'
        $at["crm_id"] ~ /00$/ && !known[$at["crm_id"]]++ { print $at["crm_id"] }
    ' "$clinic"/crm_members/*.csv
} > "$out/staff.csv"
