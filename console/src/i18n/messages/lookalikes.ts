// Chinese texts for the warnings of lookalikes.
export default {
  lookalike_leakage:
    "AUC 高达 {auc}，可能有标签直接泄露了答案。请先检查“{tag}”，并排除与种子人群条件含义相同或由其导致的标签",
};
