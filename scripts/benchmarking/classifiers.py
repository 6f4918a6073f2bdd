"""Each function learns to tell two sets of rows apart, and returns its AUC on rows that it has not learnt from."""

import numpy as np
from sklearn.base import BaseEstimator
from sklearn.ensemble import HistGradientBoostingClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import StratifiedKFold, cross_val_score
from sklearn.neural_network import MLPClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler


def cross_validated(classifier: BaseEstimator, real: np.ndarray, samples: np.ndarray) -> float:
    rows = np.concatenate([real, samples])
    are_real, folds = np.arange(len(rows)) < len(real), StratifiedKFold(3, shuffle=True, random_state=0)
    return float(cross_val_score(classifier, rows, are_real, scoring="roc_auc", cv=folds, error_score="raise").mean())


def small_trees(real: np.ndarray, samples: np.ndarray) -> float:
    boosted = HistGradientBoostingClassifier(max_leaf_nodes=15, early_stopping=False, random_state=0)
    return cross_validated(boosted, real, samples)


def trees(real: np.ndarray, samples: np.ndarray) -> float:
    """Small trees find weak differences, and the deeper ones of XGBoost narrow relations between columns."""
    from xgboost import XGBClassifier  # judge-showers does without it

    return max(small_trees(real, samples), cross_validated(XGBClassifier(), real, samples))


def linear(real: np.ndarray, samples: np.ndarray) -> float:
    return cross_validated(make_pipeline(StandardScaler(), LogisticRegression(C=0.01, max_iter=500)), real, samples)


def mlp(real: np.ndarray, samples: np.ndarray) -> float:
    network = MLPClassifier((256, 256), early_stopping=True, random_state=0)
    return cross_validated(make_pipeline(StandardScaler(), network), real.astype("f4"), samples.astype("f4"))
