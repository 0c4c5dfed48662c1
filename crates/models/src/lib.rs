//! Training, publishing and reviewing the models of predicted tags.
