"""Networks that draw a simulator's parameters given its outcome (Linhart et al. 2024), for three tasks of sbibm."""

from abc import abstractmethod
from pathlib import Path
from typing import Any

import numpy as np
import torch
from scipy.integrate import solve_ivp
from sklearn.model_selection import KFold, cross_val_score
from sklearn.neural_network import MLPClassifier
from torch import Tensor, nn

from . import Teacher, ddim_of_epsilon, use_clone

STEPS, SIMULATION_COUNT = 1000, 30_000
# The rules were chosen on later observations.
OBSERVATIONS, SAMPLES_EACH = range(1, 6), 1000
SIGNAL_VARIANCES = (-16 * (torch.arange(1, STEPS + 1).double() / STEPS) ** 2).exp()
BETAS = 1 - SIGNAL_VARIANCES / nn.functional.pad(SIGNAL_VARIANCES[:-1], (1, 0), value=1)
# Sigma is 5 here.
FIRST_FAST_TIME = 450


class Noise(nn.Module):
    """The authors' network. `layers` are the pickled ones, which have weights but no code."""

    def __init__(self, layers: list[Any]) -> None:
        super().__init__()
        self.layers = nn.Sequential()
        for layer in layers:
            weights = layer.state_dict()
            self.layers.append(nn.Linear(*weights["weight"].shape[::-1]) if weights else nn.ReLU())
            self.layers[-1].load_state_dict(weights)

    def forward(self, parameters: Tensor, step: Tensor, outcome: Tensor) -> Tensor:
        phases = torch.outer((step + 1) / STEPS, torch.pi * torch.tensor([1.0, 2, 3]))
        return self.layers(torch.cat([parameters, outcome, phases.cos(), phases.sin()], 1))


class Posterior(Teacher):
    """`unseen` has samples of the true posteriors, one observation after the other."""

    task: str
    batch = SAMPLES_EACH

    @abstractmethod
    def simulate(self, count: int) -> tuple[Tensor, Tensor]:
        """Parameters from the prior, and an outcome for each."""

    def learnt_form(self, parameters: Tensor) -> Tensor:
        return parameters

    def __init__(self, sources: Path) -> None:
        clone = sources / "diffusions-for-sbi"
        use_clone(clone, "nse", "zuko", "zuko.nn")
        trained = clone / f"results/sbibm/{self.task}/n_train_30000_bs_256_n_epochs_5000_lr_0.0001"
        references = clone / f"tasks/sbibm/data/{self.task}"

        def load(path: Path) -> Any:  # noqa: ANN401
            return torch.load(path, "cpu", weights_only=False)

        self.model = Noise(list(load(trained / "score_network.pkl").net.children())).eval()
        moments = load(trained / "train_means_stds_dict.pkl")

        def standard(name: str, values: Tensor) -> Tensor:
            return ((values - moments[f"{name}_train_mean"]) / moments[f"{name}_train_std"]).float()

        torch.manual_seed(0)
        parameters, outcomes = self.simulate(SIMULATION_COUNT)
        self.data = standard("theta", self.learnt_form(parameters))
        self.conditions = {"outcome": standard("x", outcomes)}
        observed, true = [], []
        for n in OBSERVATIONS:
            observed += [load(references / f"reference_observations/x_obs_100_num_{n}.pkl")[0]] * SAMPLES_EACH
            true.append(load(references / f"reference_posterior_samples/true_posterior_samples_num_{n}_n_obs_1.pkl"))
        self.asked = {"outcome": standard("x", torch.stack(observed))}
        self.unseen = standard("theta", self.learnt_form(torch.cat([part[:SAMPLES_EACH] for part in true])))
        self.conventions = {"prediction": "epsilon", "schedule": BETAS}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        """DDPM's, for data plus sigma times noise."""
        signals = SIGNAL_VARIANCES.sqrt().tolist()
        sigmas = [*(1 / SIGNAL_VARIANCES - 1).sqrt().tolist(), 0]
        x = noise / signals[-1]
        for step in reversed(range(STEPS)):
            sigma, following = sigmas[step], sigmas[step - 1]
            clean = x - sigma * self.model(signals[step] * x, torch.full([len(x)], step), **conditions)
            kept = (following / sigma) ** 2
            x = clean.lerp(x, kept) + following * (1 - kept) ** 0.5 * torch.randn_like(x)
        return x

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        def predict(noisy: Tensor, step: Tensor) -> Tensor:
            return self.model(noisy, step, **conditions)

        return ddim_of_epsilon(predict, noise, SIGNAL_VARIANCES, FIRST_FAST_TIME, steps)

    def figures(self, samples: Tensor) -> dict[str, float]:
        """The classifier two-sample test of sbibm (Lueckmann et al. 2021), as a mean over the observations."""
        classifier = MLPClassifier([10 * samples.shape[1]] * 2, max_iter=10_000, random_state=1)
        labels, folds = np.arange(2 * SAMPLES_EACH) // SAMPLES_EACH, KFold(5, shuffle=True, random_state=1)
        accuracies = []
        for true, drawn in zip(self.unseen.split(SAMPLES_EACH), samples.split(SAMPLES_EACH), strict=True):
            both = (torch.cat([true, drawn]) - true.mean(0)) / true.std(0)
            accuracies.append(cross_val_score(classifier, both.numpy(), labels, cv=folds))
        return {"accuracy of a classifier": float(np.mean(accuracies))}

    def picture(self, samples: Tensor) -> Tensor:
        """Histograms of the first two parameters, around each true posterior."""
        histograms = []
        for true, drawn in zip(self.unseen.split(SAMPLES_EACH), samples.split(SAMPLES_EACH), strict=True):
            standard = ((drawn - true.mean(0)) / true.std(0))[:, :2]
            histograms.append(torch.histogramdd(standard, [64, 64], range=[-4, 4, -4, 4]).hist)
        return (torch.hstack(histograms) / 4).clamp(max=1)


class Moons(Posterior):
    task = "two_moons"

    def simulate(self, count: int) -> tuple[Tensor, Tensor]:
        parameters = torch.empty(count, 2).uniform_(-1, 1)
        arc = torch.polar(torch.normal(0.1, 0.01, [count]), torch.empty(count).uniform_(-torch.pi / 2, torch.pi / 2))
        along, across = (parameters @ torch.tensor([[1.0, -1], [1, 1]]) / 2**0.5).T
        return parameters, torch.stack([arc.real + 0.25 - along.abs(), arc.imag + across], 1)


class Slcp(Posterior):
    """A simple likelihood with a complex posterior: four points of a normal distribution in the plane."""

    task = "slcp"

    def simulate(self, count: int) -> tuple[Tensor, Tensor]:
        parameters = torch.empty(count, 5).uniform_(-3, 3)
        means, roots, slant = parameters[:, None].split([2, 2, 1], 2)
        first, other = torch.randn(2, count, 4, 1)
        correlated = torch.cat([first, first * slant.tanh() + other / slant.cosh()], 2)
        return parameters, (means + roots.square() * correlated).flatten(1)


class Sir(Posterior):
    """The rates of an epidemic, from the infected among 1,000 people on every 17th day."""

    task = "sir"

    def learnt_form(self, parameters: Tensor) -> Tensor:
        return parameters.log()

    def simulate(self, count: int) -> tuple[Tensor, Tensor]:
        rates = torch.tensor([0.4, 0.125]) * (torch.tensor([0.5, 0.2]) * torch.randn(count, 2)).exp()
        contact, recovery = rates.T.numpy()

        def growth(_: float, logarithms: Any) -> Any:  # noqa: ANN401
            susceptible, infected = np.exp(logarithms).reshape(2, count)
            return np.concatenate([-contact * infected, contact * susceptible - recovery])

        days, start = np.arange(0, 160, 17), np.log([1 - 1e-6, 1e-6]).repeat(count)
        infected = np.exp(solve_ivp(growth, (0, days[-1]), start, t_eval=days, max_step=0.25).y[count:])
        return rates, torch.distributions.Binomial(1000, torch.tensor(infected)).sample()
